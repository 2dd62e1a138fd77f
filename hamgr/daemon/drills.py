from hamgr.admin.audit.recorder import Recorder
from hamgr.admin.parcels import Parcels
from hamgr.daemon.early import Early
from hamgr.fencing.device_monitor import DeviceWatch
from hamgr.health.readiness import Readiness
from hamgr.v1 import admin_pb2 as pb


class Drills:
    def start(self) -> None: ...

    async def close(self) -> None: ...

    async def report(self) -> pb.DrillReport:
        return pb.DrillReport()

    async def run(self, request: pb.RunDrillsRequest) -> pb.Answer:
        return pb.Answer()


def drills_of(early: Early, parcels: Parcels, readiness: Readiness, devices: DeviceWatch, audit: Recorder) -> Drills:
    return Drills()
