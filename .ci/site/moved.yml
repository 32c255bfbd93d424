# Former addresses below docs/, and where the site now leads them.
# A heading needs its own line only if it did not move with its page.
batches.md: 4-options/batches.md
configuration.md: 5-reference/configuration.md
dead-letters.md: 3-run/dead-letters.md
guarantees.md: 5-reference/guarantees.md
handlers.md: 2-adopt/handler.md
handlers.md#answer-204-after-the-commit: 1-learn/how-it-works.md#answer-204-after-the-commit
handlers.md#the-health-path: 5-reference/http.md#the-health-path
hosts.md: 3-run/hosts.md
kubernetes.md: 3-run/kubernetes.md
monitoring.md: 3-run/monitoring.md
moving.md: 4-options/moving.md
operations.md: 3-run/operations.md
outbox.md: 4-options/outbox.md
policies.md: 5-reference/policies.md
publishing.md: 4-options/publishing.md
publishing.md#replies: 2-adopt/replies.md
quickstart.md: 1-learn/quickstart.md
rabbitmq.md: 5-reference/rabbitmq.md
stores.md: 5-reference/stores.md
verify.md: 2-adopt/verify.md
