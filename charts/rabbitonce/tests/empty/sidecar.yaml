# Every optional block of the sidecar, without entries.
global:
rabbitonce:
  image:
  envFrom:
  env:
  tls:
  probes:
  resources:
  securityContext:
  volumeMounts:
