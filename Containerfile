# Build and run: podman build -t ktui . && podman run --rm -it ktui -b broker1:9092
# Keep secrets out of the image. Mount a client.properties file, or use podman secrets.
FROM docker.io/library/python:3.15-slim AS build
WORKDIR /src
COPY . .
RUN python -m venv /opt/ktui \
 && /opt/ktui/bin/pip install --no-cache-dir --no-deps --require-hashes -r locks/requirements.lock \
 && /opt/ktui/bin/pip install --no-cache-dir --no-deps . \
 && /opt/ktui/bin/ktui --version

FROM docker.io/library/python:3.15-slim
RUN useradd --create-home --uid 10001 ktui
COPY --from=build /opt/ktui /opt/ktui
ENV PATH=/opt/ktui/bin:$PATH LANG=C.UTF-8 TERM=xterm-256color
USER ktui
WORKDIR /home/ktui
ENTRYPOINT ["ktui"]
