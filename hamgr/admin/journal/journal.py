from hamgr.admin.convert import event_to_proto
from hamgr.admin.events import KEPT, EventLog
from hamgr.v1 import admin_pb2 as pb


class Journal:
    def __init__(self, events: EventLog) -> None:
        self._events = events

    async def search(self, request: pb.EventsRequest) -> pb.EventRecord:
        return pb.EventRecord(events=map(event_to_proto, self._events.past(KEPT)))
