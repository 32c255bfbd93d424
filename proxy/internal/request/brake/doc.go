// Package brake keeps a wrong setting or a broken release from emptying a queue into the dead letters.
//
// Failures alone cannot tell a broken service from a run of bad messages. So the brake holds as little as it can:
//
//  1. After too many failures in a row it holds retries, which are what leads to dead letters. One retry has a turn
//     after each pause. New messages pass at full speed, and show whether the service works.
//  2. After too many costly failures it holds all messages, and one is tried after each pause.
//
// Any success releases the brake. This package only decides: package flow withholds the worker slots, and the pipeline
// moves held retries out of the way.
//
// A held retry releases its claim and circles through a wait queue, where it blocks nothing. A last attempt, and one
// after an unknown outcome, count as retries even if they are the second. A retry that the service asked for does not.
package brake
