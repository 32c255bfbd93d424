package dedup

// HasMarkers reports whether replicas keep a [Marker] in this kind of store. Only then does a missing one mean anything.
func (s *Store) HasMarkers() bool {
	_, hasMarkers := s.backend.(markerBackend)
	return hasMarkers
}
