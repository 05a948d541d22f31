"""With TIDEMARK_KEEP_IMAGES=1, the tests use the images of the previous run."""
import os
import shutil
import subprocess

import pytest

from engine import HOME, Engine
from lib import machines
from projects import Internet, Project


@pytest.fixture(scope="session")
def engine_with_images():
    if os.geteuid() != 0:
        pytest.skip("the containers need root")
    if not shutil.which("micromamba"):
        pytest.skip("micromamba is needed to download GCC 16 and CMake 4.4")
    engine = Engine()
    try:
        if "TIDEMARK_KEEP_IMAGES" not in os.environ:
            engine.build_images()
        engine.use_own_name_server()
        yield engine
    finally:
        engine.close()


@pytest.fixture
def internet(engine_with_images):
    """Also moves the test into the engine's network."""
    with machines.network_of(engine_with_images.init.pid):
        internet = Internet()
        yield internet
        internet.close()


@pytest.fixture
def engine(engine_with_images, internet):
    yield engine_with_images
    engine_with_images.clear()


@pytest.fixture
def one(engine, internet, tmp_path):
    return Project(engine, internet, tmp_path, "one-node")


@pytest.fixture(scope="session")
def tools():
    """The directory of the programs that Debian lacks."""
    prefix = HOME / "tools"
    if not (prefix / "complete").exists():
        if not shutil.which("micromamba"):
            pytest.skip("micromamba is needed to install Helm, Kubernetes and Docker Compose")
        shutil.rmtree(prefix, ignore_errors=True)
        subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge",
                        "kubernetes-helm", "kubernetes-server", "kubernetes-client",
                        "docker-compose"], check=True)
        (prefix / "complete").touch()
    return prefix / "bin"
