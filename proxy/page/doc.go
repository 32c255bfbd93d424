// Package page renders /status as HTML for the operator on call.
//
// The page shows no payloads and no message IDs, loads only its own assets, and works without its script. It uses gomponents
// because html/template would add 8 MB to the binary.
package page
