# Every optional block at the top, without entries.
workload:
initContainers:
volumes:
imagePullSecrets:
podLabels:
podAnnotations:
podSpec:
podDisruptionBudget:
networkPolicy:
podMonitor:
prometheusRule:
dashboard:
keda:
