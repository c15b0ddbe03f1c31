# The pool's image: `stator node`, `stator local` and every other command of `stator`, and
# `stator-operator` (`--entrypoint`, or a container's `command`).
#
# BASE is any image with Python 3.14 as `python3`; BUILD_BASE is the same with pip, and
# nothing of it but what it installs comes into the image. The process needs no user of its own, no
# home, no writable root and no capability: give it a volume for --folder, and any user and group.
#
# The image has the compiled build (docs/production/compiled-build.md). For that, BUILD_BASE must
# have Python's headers, and either gcc or apt-get. `--build-arg COMPILED=0` makes the interpreted
# build, which needs neither and saves minutes.
#
# `--target dynamodb-local` builds another image, which replaces amazon/dynamodb-local in Compose
# files and Testcontainers (docs/develop/dynamodb-local.md). Its BASE must be Debian or Ubuntu.

ARG BASE=python:3.14-slim
ARG BUILD_BASE=${BASE}

# A stage of its own, so that other changes of pyproject.toml do not install the dependencies again.
FROM ${BUILD_BASE} AS listing
COPY pyproject.toml /
RUN python3 -c 'import tomllib; project = tomllib.load(open("/pyproject.toml", "rb"))["project"]; print(*project["dependencies"], *project["optional-dependencies"]["operator"], *project["optional-dependencies"]["migrate"], sep="\n")' > /dependencies.txt

# The dependencies have a layer of their own, which a change of the source leaves as it is.
# requirements.lock fixes their versions, so that two builds of one commit have the same.
FROM ${BUILD_BASE} AS dependencies
RUN python3 -m venv --without-pip /opt/stator
COPY --from=listing /dependencies.txt /
COPY requirements.lock /
RUN python3 -m pip --python /opt/stator/bin/python3 install --no-cache-dir \
    --constraint /requirements.lock --requirement /dependencies.txt

FROM dependencies AS build
ARG COMPILED=1
RUN [ "$COMPILED" = 0 ] || command -v gcc \
    || { apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev; }
WORKDIR /src
COPY pyproject.toml README.md LICENSE ./
COPY compiling compiling
COPY core core
COPY node node
COPY operator operator
COPY proto proto
# The lock also fixes the versions of hatchling and mypyc. pip reads the second variable from 25.3 on.
RUN HATCH_BUILD_HOOKS_ENABLE=$COMPILED PIP_CONSTRAINT=/requirements.lock PIP_BUILD_CONSTRAINT=/requirements.lock \
    python3 -m pip --python /opt/stator/bin/python3 install --no-cache-dir --no-deps --root /project . \
    && mkdir -p /volumes/home \
    && mkdir -m 1777 /volumes/data /volumes/home/dynamodblocal /volumes/home/dynamodblocal/data

# This stage has what people's setups expect inside amazon/dynamodb-local: `java`, `curl`, a
# /bin/sh that understands `==`, and the user dynamodblocal (1000), who owns their mounted folders.
FROM ${BASE} AS dynamodb-local
RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl \
    && rm -rf /var/lib/apt/lists/* \
    && ln -sf bash /bin/sh \
    && ln -s /opt/stator/bin/stator /usr/bin/java \
    && groupadd --non-unique --gid 1000 dynamodblocal \
    && useradd --non-unique --uid 1000 --gid 1000 --no-create-home dynamodblocal \
    && install -d -o 1000 -g 1000 -m 1777 /data /home/dynamodblocal /home/dynamodblocal/data
COPY --from=dependencies /opt/stator /opt/stator
COPY --from=build /project/opt/stator /opt/stator
ENV PATH=/opt/stator/bin:$PATH PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1
ENV STATOR_JAR_HOST=0.0.0.0 STATOR_JAR_HOME=/home/dynamodblocal
WORKDIR /home/dynamodblocal
# Some tools wait until every exposed port is open, so gRPC's is not named.
EXPOSE 8000
USER 1000:1000
ENTRYPOINT ["java"]
CMD ["-jar", "DynamoDBLocal.jar", "-inMemory"]

# The pool's image must stay the last stage, because a build without --target makes that one.
FROM ${BASE}
COPY --from=dependencies /opt/stator /opt/stator
COPY --from=build /project/opt/stator /opt/stator
# Docker gives a new volume the mode of the folder that it is mounted on: any user may write /data,
# and the folders that people mount on DynamoDB Local's image.
COPY --from=build /volumes/ /
# Python compiles nothing at run time: what it would write is in the image already.
ENV PATH=/opt/stator/bin:$PATH PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1
# These are defaults only for DynamoDB Local's command line. A WORKDIR would move the `data` of `stator local`.
ENV STATOR_JAR_HOST=0.0.0.0 STATOR_JAR_HOME=/home/dynamodblocal
EXPOSE 8000 8001
# Any number but 0 does: no file belongs to this one.
USER 65532:65532
ENTRYPOINT ["stator"]
# Without words it serves at once, and keeps the data in the volume at /data if there is one.
CMD ["local", "--host=0.0.0.0", "--folder=/data/stator"]
