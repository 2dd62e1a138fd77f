"""The report of a rehearsal as JUnit XML: a test case for each trial."""

from __future__ import annotations

from xml.etree import ElementTree

from hamgr.cli.fences.junit import NO_XML
from hamgr.cli.rehearse.report import MEANINGS, Report, details
from hamgr.faults.catalogue import in_words
from hamgr.rehearsal.verdict import Verdict


def junit_xml(report: Report) -> str:
    """A trial that needs a human is skipped if that is accepted, so that it stays in sight."""
    cluster = report.plan.spec.name
    root = ElementTree.Element("testsuites", name="hamgr rehearse")
    began = report.began.replace(tzinfo=None).isoformat("T", "seconds")
    suite = ElementTree.SubElement(root, "testsuite", name=cluster, timestamp=began)
    for result in report.results:
        name, seconds = in_words(result.foretold.faults), f"{result.trial.seconds:.3f}"
        case = ElementTree.SubElement(suite, "testcase", classname=cluster, name=name, time=seconds)
        meaning, text = MEANINGS[result.verdict][1], "\n".join(details(result))
        if report.fails(result):
            ElementTree.SubElement(case, "failure", message=meaning, type=result.verdict.value).text = text
        elif result.verdict is not Verdict.PASSED:
            ElementTree.SubElement(case, "skipped", message=meaning)
        ElementTree.SubElement(case, "system-out").text = text
    if report.ended_early:
        case = ElementTree.SubElement(suite, "testcase", classname=cluster, name="the rehearsal runs to its end")
        ElementTree.SubElement(case, "error", message=report.ended_early)
    tags = {"tests": "testcase", "failures": "failure", "errors": "error"}
    counts = {name: str(len(suite.findall(f".//{tag}"))) for name, tag in tags.items()}
    counts["time"] = f"{sum(result.trial.seconds for result in report.results):.3f}"
    root.attrib |= counts
    suite.attrib |= counts | {"skipped": str(len(suite.findall(".//skipped")))}
    ElementTree.indent(root)
    return NO_XML.sub("?", ElementTree.tostring(root, "unicode", xml_declaration=True)) + "\n"
