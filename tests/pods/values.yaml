# For one slow, emulated machine. With the default timeouts, its stalls would cause degraded answers and double counts.
image: {repository: weir, tag: "1"}
onePerMachine: false
size: {cpu: 100m, memoryMiB: 512}
probeTimeoutSeconds: 20
terminationGracePeriodSeconds: 90
env: {WEIR_FORWARD_TIMEOUT: 5s, WEIR_DRAIN_DELAY: 10s, WEIR_DRAIN_TIMEOUT: 80s}
backup: {claim: backups, suspend: true}
test: {image: "tools:1"}
