// Package jq builds JSON, a form or XML from a message with a jq program, for the prefixes jq:, jq-form: and jq-xml:.
//
// The same message always gives the same body. Where plain jq would silently send a wrong value, a run fails instead.
// A program may contain secrets, and a message personal data, so errors quote the values of neither. Only Error.Detail does.
//
// Adding and multiplying integers is exact at any length.
//
// Beyond the cases in docs/5-reference/jq.md, a message is rejected in these:
//
//   - It is over 500 levels deep, or its run exceeds a limit of limits.go other than the time.
//   - A value has a control character that XML cannot hold, or a form's key is empty or has a bracket from the message.
//   - Its body lacks the mark, if a search needs it and neither the URL nor a header has it. The caller checks that.
//
// A message can take a hundred times its size while its program runs. So in each process, programs for messages over 64
// KiB run one at a time, as do those in which range builds much. Smaller messages share 128 KiB. Requests still run
// side by side. A message that has waited a tenth of FORWARD_TIMEOUT for its turn starts over, without using an
// attempt. That wait and the program's run are part of the timeout, so keep nine tenths of it well above your service's
// longest request.
//
// Sixteen messages of 256 KiB, made of objects of 8 bytes that are all rewritten, fit into the chart's 64 MiB.
//
// The guards miss these wrong values, which the manual's examples avoid:
//
//   - For a missing field, +, add and join use nothing, and @uri and @base64 encode the word null.
//   - A sum of fractions can have a rounding error that fits into 15 digits, and 1.005*100|round gives 100.
//   - The operator + joins two prices that are strings, and .quantity < 0 is true for null and false for "-1".
//   - The class \s misses no-break spaces, which "[\\s\\p{Z}]" matches.
package jq
