"""The real httpx and aiohttp work against a server of the test's own."""

import asyncio

import aiohttp
import httpx
import pytest
from aiohttp import test_utils, web

pytestmark = pytest.mark.interleave(seeds=5)


def application():
    async def client_port(request):
        await asyncio.sleep(float(request.query.get("seconds", 0)))
        return web.Response(text=str(request.transport.get_extra_info("peername")[1]))

    app = web.Application()
    app.router.add_get("/", client_port)
    return app


@pytest.fixture(params=["127.0.0.1", "localhost"])
async def url(request):
    runner = web.AppRunner(application(), keepalive_timeout=2)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 8080).start()
    yield f"http://{request.param}:8080/"
    await runner.cleanup()


async def test_httpx_reuses_a_connection_until_the_server_closes_it(url):
    async with httpx.AsyncClient(trust_env=False) as client:
        first = await client.get(url)
        second = await client.get(url)
        await asyncio.sleep(4)
        third = await client.get(url)
        assert first.text == second.text != third.text
        with pytest.raises(httpx.ReadTimeout):
            await client.get(url, params={"seconds": 20})


async def test_aiohttp_reuses_a_connection_until_the_server_closes_it(url):
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(5)) as session:
        ports = []
        for pause in (0, 0, 4):
            await asyncio.sleep(pause)
            async with session.get(url) as response:
                ports.append(await response.text())
        assert ports[0] == ports[1] != ports[2]
        with pytest.raises(TimeoutError):
            await session.get(url, params={"seconds": 20})


async def test_the_test_server_of_aiohttp_serves_clients_at_once():
    async with test_utils.TestClient(test_utils.TestServer(application())) as client:
        one, other = await asyncio.gather(client.get("/?seconds=1"), client.get("/?seconds=1"))
        assert await one.text() != await other.text()


@pytest.mark.parametrize(("headers", "body"), [({}, "abcdef"), ({"Range": "bytes=2-3"}, "cd")])
async def test_aiohttp_serves_a_file(tmp_path, headers, body):
    (tmp_path / "a.txt").write_text("abcdef")
    app = web.Application()
    app.router.add_static("/", tmp_path)
    async with test_utils.TestClient(test_utils.TestServer(app)) as client:
        response = await client.get("/a.txt", headers=headers)
        assert await response.text() == body
