// Package letter names, selects, groups and displays dead letters. It opens no file or connection.
//
// One error can be split into many groups, which --text selects together. A duplicate that arrives just after its
// message was rejected is dead-lettered without a request. It has no status or response, so a TwinFinder lends it
// those of the first.
package letter
