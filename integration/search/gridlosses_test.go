package search

var acceptedLosses = map[string][]acceptedLoss{}
