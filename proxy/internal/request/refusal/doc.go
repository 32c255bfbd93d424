// Package refusal keeps the retries of deferred messages from flooding a service that is at its limit.
//
// Deferrals use up no attempt, and their pauses are short. So a budget limits them instead, like the retry budgets of
// Envoy and gRPC:
//
//   - A message that was refused twice is sent only while the budget has a token. Otherwise it waits again.
//   - Each further refusal costs a token. Each success and each second brings one.
//
// New messages and scheduled tasks need no token. This package only decides: the pipeline holds the messages.
package refusal
