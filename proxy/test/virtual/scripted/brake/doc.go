// Package brake tests what holds messages back from a failing or busy service: the brake, deferrals, slots and the rate.
package brake
