"""No report and no saved file has a secret of the user's command."""

import json
import re
import shlex
import sys
from pathlib import Path
from urllib.parse import quote_plus

import pytest

from logproof.checkers.host import masking
from logproof.checkers.host.clock import now
from logproof.checkers.host.masking import note_secrets, program_name, without_secrets
from tests.command_line import logproof
from tests.tree import ROOT

SECRET = "made-up-4711"  # noqa: S105


@pytest.fixture(autouse=True)
def _fresh(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(masking, "_secrets", set())


@pytest.mark.parametrize(
    ("command", "environment"),
    [
        (["worker"], {"API_TOKEN": SECRET}),
        (["worker"], {"STORE": f"postgres://app:{SECRET}@store/orders"}),
        (["sh", "-c", f"STORE_PASSWORD={SECRET} broker --port 1"], {}),
        (["sh", "-c", f"broker --client-secret '{SECRET}'; true"], {}),
        (["java", f"-Dssl.key.password={SECRET}", "Main"], {}),
        (["worker", "--api-key", SECRET], {}),
        *((["worker"], {name: SECRET}) for name in ("MYSQL_PWD", "PGPASSWORD", "DB_PASS", "REDISCLI_AUTH", "apiKey")),
        (["worker"], {"STORE": f"Server=store;Uid=app;Pwd={SECRET};Encrypt=yes"}),
        (["worker"], {"STORE": "postgres://app:made%2Dup%2D4711@store/orders"}),
        (["mysql", "-u", "app", f"-p{SECRET}"], {}),
        (["sh", "-c", f"curl -u app:{SECRET} store"], {}),
        (["worker", "--header", f"Authorization: Bearer {SECRET}"], {}),
        (["worker", f'sasl.jaas.config=Plain required username="app" password="{SECRET}";'], {}),
    ],
)
def test_a_secret_is_taken_out_of_what_a_program_has_printed(command, environment):
    note_secrets(command, environment | {"LOG_LEVEL": "debug"})
    assert without_secrets(f"debug: login with {SECRET} failed") == "debug: login with *** failed"


@pytest.mark.parametrize(
    "form",
    [
        "ssl.key.password=@",
        "\tssl.keystore.password = @",
        "sasl.password=a phrase with @ in it",
        "level=info password=@ host=store",
        'Plain required username="app" password="a @";',
        '{"user": "app", "clientSecret": "a \\" @"}',
        '{"msg": "{\\"password\\":\\"@\\"}"}',
        "{'sasl.password': '@'}",
        "[('sasl.password', b'@')]",
        "['worker', '--token', '@']",
        "  password: @",
        "Config{User:app Password:@}",
        "<password>@</password>",
        "+ worker --db-password @",
        "jdbc:postgresql://store/orders?user=app&password=a;@",
        "amqp://app:a@b-@@store",
        "basic.auth.user.info=app:@",
        "-----BEGIN RSA PRIVATE KEY-----\nAAAA\n@\n-----END RSA PRIVATE KEY-----",
    ],
)
def test_a_secret_that_nobody_has_named_is_known_by_its_place(form):
    text = re.sub(r"(?<!:a)@(?!store)", SECRET, form)
    masked = without_secrets(f"starting\n{text}\nnot reachable")
    assert SECRET in text
    assert SECRET not in masked
    assert masked.splitlines()[:: len(masked.splitlines()) - 1] == ["starting", "not reachable"]


@pytest.mark.parametrize(
    "text",
    [
        "KeyError: 'orders'",
        "InvalidTokenError: Signature has expired",
        "at app.TokenStore.read(TokenStore.java:1234)",
        'FATAL: password authentication failed for user "app"',
        "sasl.password: must be text",
        '{"state": {"token": 12345, "key": "order-1"}}',
        "write(token=2, value=3) use_token=false",
        "ssl.key.password = null",
        "docker run -u 1000:1000 -e PASSWORD_FILE=/run/store worker",
        "postgres://app@store:5432/orders",
    ],
)
def test_other_text_stays(text, monkeypatch):
    monkeypatch.setenv("PWD", "orders")
    monkeypatch.setenv("OLDPWD", "orders")
    assert without_secrets(text) == text


def test_a_secret_is_found_in_each_spelling_and_where_two_overlap():
    value = 'a "b"/ü\\c'
    note_secrets(["worker", f"--password={value}"], {"A_TOKEN": "abcdef", "B_TOKEN": "defghi"})
    printed = f"{value} {json.dumps(value)} {value!r} {quote_plus(value)} abcdefghi"
    assert without_secrets(printed) == "*** \"***\" '***' *** ***"


@pytest.mark.parametrize(
    "piece", ["token", "-", "a", "://", "password='", " ", "-----BEGIN PRIVATE KEY-----", "mysql "]
)
def test_a_long_line_is_masked_in_time(piece):
    started = now()
    without_secrets(piece * ((32 << 10) // len(piece)))
    assert now() - started < 2


def test_a_program_is_named_without_its_arguments():
    Path("consumer.py").touch()
    assert program_name(["env", f"A={SECRET}", "/usr/bin/python", "-u", "consumer.py", SECRET]) == "python consumer.py"


def assert_no_secret_in(*names):
    texts = [Path(name).read_text() for name in names]
    assert all(texts)
    assert not any(SECRET in text for text in texts)


def test_the_reports_on_a_broker():
    start = (
        f"PASSWORD={SECRET}; echo $PASSWORD; cd {ROOT}; exec {sys.executable} -m tests.systems.blackbox.served {{port}}"
    )
    logproof("verify", "LOG-8", "--quick", "--in-memory", "--start", start, "--html", "a.html", "--junit", "a.xml")
    assert_no_secret_in("a.html", "a.xml")
    assert "--start COMMAND" in Path("a.html").read_text()


def test_the_files_of_an_assignor():
    Path("consumer.py").write_text(
        "import os\nfrom confluent_kafka import Consumer\n"
        "consumer = Consumer({'bootstrap.servers': os.environ['KAFKA_BOOTSTRAP_SERVERS'], 'group.id': 'g'})\n"
        "consumer.subscribe(['t'])\nwhile True:\n    consumer.poll(0.05)\n"
    )
    options = "--promise", "sticky", "--max-seconds", 15, "--env", f"A={SECRET}", "--save", "a.json", "--html", "a.html"
    code, lines = logproof("assignor", *options, "--", sys.executable, "consumer.py", SECRET)
    assert code == 1
    assert SECRET in lines[-1], "the terminal has the command that repeats it, where no name marks this as secret"
    assert_no_secret_in("a.json", "a.html")


def test_the_page_of_an_application():
    files = ROOT / "tests/released/057de068/files"
    scenario = "--simulate", "--scenario", files / "simulated.json"
    code, _ = logproof("app", *scenario, "--html", "a.html", "--", sys.executable, files / "latest.py", "-p", SECRET)
    assert code == 1
    assert_no_secret_in("a.html")


@pytest.mark.parametrize(
    "command",
    [
        f"app --input in --output out --simulate -- true --password={SECRET}",
        f"app --input in --output out -- 'worker --password {SECRET}'",
        f"verify LOG-8 --start 'broker --password={SECRET}'",
        f"assignor --env PASSWORD:{SECRET} -- true x",
    ],
)
def test_an_error_about_a_command_has_no_secret(command, capsys):
    assert logproof(*shlex.split(command)) == (2, [])
    errors = capsys.readouterr().err
    assert (errors.startswith("logproof: "), SECRET in errors) == (True, False)
