"""Subjects of `test_all_features.py` that call out: mappings, Kinesis and alarms' actions.

The first two releases lack their flags, so they are not among `subjects.SUBJECTS`. All targets
speak HTTPS.
"""

from __future__ import annotations

import base64
import http.server
import json
import ssl
import threading

from cluster.separate import ZONES
from cluster.subjects import WRITTEN_UNITS, Subject, create
from cluster.zoned_pool import until
from support.encrypted_stores import files_showing
from support.machine.certificates import Authority
from support.table_bodies import create_body

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
KINESIS_SECRET = "secret-of-kinesis"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status, answer = self.server.subject.answer(json.loads(body))
        self.send_response(status)
        self.send_header("Content-Length", str(len(text := json.dumps(answer).encode())))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


class Calling(Subject):
    """It has a server at `url`, which refuses from `change` on, until the zone is lost."""

    refusal = 503

    def __init__(self, site):
        super().__init__(site)
        self.taken, self.refused, self.is_refusing = [], [], False
        if not hasattr(site, "authority"):
            site.authority = Authority(self.pool.folder, "targets")
        for pod in self.pool.pods:
            pod.environment = {**pod.environment, "SSL_CERT_FILE": str(site.authority.certificate)}
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(*site.authority.sign(type(self).__name__))
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.socket = context.wrap_socket(
            server.socket, server_side=True, do_handshake_on_connect=False
        )
        server.subject, self.url = self, f"https://127.0.0.1:{server.server_port}"
        site.stack.enter_context(server)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        site.stack.callback(server.shutdown)

    def answer(self, event):
        is_refusing = self.is_refusing
        (self.refused if is_refusing else self.taken).append(event)
        return (self.refusal if is_refusing else 200), None

    def refuse(self, name):
        """Returns the text that is to wait."""
        self.text, self.is_refusing = f"plain-text-of-{type(self).__name__}-{name}", True
        return self.text

    def wait_until_refused(self):
        until(lambda: self.text in str(self.refused), f"a call with {self.text}")

    def wait_until_taken(self):
        until(lambda: self.text in str(self.taken), f"the delivery of {self.text}")

    def assert_not_on_disk(self, *folders):
        for each in (*ZONES, *folders):
            assert files_showing(self.pool.folder / each, self.text) == []


class Mappings(Calling):
    """While a zone is lost, a dead letter is sent again, and a mapping lives from start to end."""

    refusal = 500

    def __init__(self, site):
        super().__init__(site)
        self.pool.give("supervisor", *(f"--function={it}={self.url}" for it in ("kept", "brief")))

    def _map(self, function, **members):
        named = {"EventSourceArn": self._stream, "FunctionName": function}
        made = self.api(
            "lambda:CreateEventSourceMapping", **named, StartingPosition="LATEST", **members
        )
        return {"UUID": made["UUID"]}

    def _mappings(self):
        listed = self.api("lambda:ListEventSourceMappings")["EventSourceMappings"]
        return {each["UUID"]: each["State"] for each in listed}

    def _letters(self):
        return self.site.ask("StatorListDeadLetters", **self._kept)["DeadLetters"]

    def prepare(self):
        table = create(self.api, "Mapped", create_body(StreamSpecification=STREAM))
        self._stream = table["LatestStreamArn"]
        self._kept = self._map("kept", MaximumRetryAttempts=0)

    def change(self, name):
        self.api("PutItem", TableName="Mapped", Item={"pk": {"S": self.refuse(name)}})
        until(lambda: self.text in str(self._letters()), "a dead letter")
        self.assert_not_on_disk("logs")

    def check(self):
        kept = {self._kept["UUID"]: "Enabled"}
        until(lambda: self._mappings() == kept, "the mapping is enabled")
        if not self.is_refusing:
            return
        assert self.text in str(self._letters())
        self.is_refusing = False
        until(self._has_redriven, "the redrive")
        assert self.text in str(self.taken)

        brief = self._map("brief", BatchSize=3)
        self.api("PutItem", TableName="Mapped", Item={"pk": {"S": f"after-{self.text}"}})
        until(lambda: sum(f"after-{self.text}" in str(it) for it in self.taken) >= 2, "both calls")
        self.api("lambda:UpdateEventSourceMapping", **brief, Enabled=False)
        until(lambda: self._mappings() == kept | {brief["UUID"]: "Disabled"}, "it is disabled")
        assert self.api("lambda:GetEventSourceMapping", **brief)["BatchSize"] == 3
        self.api("lambda:DeleteEventSourceMapping", **brief)
        assert self._mappings() == kept

    def _has_redriven(self):
        self.site.ask("StatorRedriveDeadLetters", **self._kept)
        return self._letters() == []


class KinesisDestination(Calling):
    """A record waits through the fault."""

    def __init__(self, site):
        super().__init__(site)
        (folder := self.pool.folder / "kinesis").mkdir()
        (folder / "AWS_ACCESS_KEY_ID").write_text("id")
        (folder / "AWS_SECRET_ACCESS_KEY").write_text(KINESIS_SECRET)
        site.secrets.append(KINESIS_SECRET)
        flags = f"--kinesis-endpoint={self.url}", f"--kinesis-credentials={folder}"
        self.pool.give("supervisor", *flags)

    def answer(self, event):
        records = [base64.b64decode(each["Data"]) for each in event.get("Records", ())]
        results = [{"SequenceNumber": "1"}] * len(records)
        # A new leader may repeat a record. Refusing that would keep the awaited one back for good.
        is_repeat = self.is_refusing and records and self.text not in str(records)
        status = 200 if is_repeat else super().answer(records)[0]
        return status, {"StreamDescriptionSummary": {}, "Records": results}

    def _is_active(self):
        return "'ACTIVE'" in str(self.api("DescribeKinesisStreamingDestination", TableName="Sent"))

    def prepare(self):
        create(self.api, "Sent")
        arn = "arn:aws:kinesis:us-east-1:111122223333:stream/changes"
        self.api("EnableKinesisStreamingDestination", TableName="Sent", StreamArn=arn)
        until(self._is_active, "the destination")

    def change(self, name):
        self.api("PutItem", TableName="Sent", Item={"pk": {"S": self.refuse(name)}})
        self.wait_until_refused()
        self.assert_not_on_disk("logs")

    def check(self):
        self.is_refusing = False
        self.wait_until_taken()
        assert self._is_active()


class AlarmActions(Calling):
    """An action waits while its supervisor is lost, and the next one sends it."""

    def __init__(self, site):
        super().__init__(site)
        self.pool.give("supervisor", f"--function=page={self.url}")
        self._epoch = None

    def change_last(self):
        if self.pool.leader().zone != self.site.next_lost_zone:
            return
        name, self._epoch = f"paging-{self.site.next_lost_zone}", self.pool.epoch()
        alarm = WRITTEN_UNITS | {"Dimensions": [{"Name": "TableName", "Value": "Absent"}]}
        alarm |= {"Statistic": "Sum", "Period": 60, "EvaluationPeriods": 1, "Threshold": 1}
        alarm |= {"ComparisonOperator": "GreaterThanThreshold", "AlarmName": name}
        topic = "arn:aws:sns:us-east-1:111122223333:page"
        self.api("cloudwatch:PutMetricAlarm", **alarm, AlarmActions=[topic])
        state = {"StateValue": "ALARM", "StateReason": self.refuse(name)}
        self.api("cloudwatch:SetAlarmState", AlarmName=name, **state)
        self.wait_until_refused()
        self.assert_not_on_disk()  # The log shows an alarm's reason.

    def check(self):
        if self.is_refusing:
            assert self.pool.epoch() > self._epoch
            self.is_refusing = False
            self.wait_until_taken()

    def finish(self):
        assert self.taken, "no leading supervisor was lost"


TRIGGER_SUBJECTS = Mappings, KinesisDestination, AlarmActions
