package apply

// bisect finds the first of n undone changes that fails on top of the earlier ones, given that all n fail together.
// try applies the changes [from, to), and keeps them only if they work. It may return an error or isOver to end the
// search. bisect returns the index of the first change that is not applied, and whether that change is the one to find.
func bisect(n int, try func(from, to int) (works, isOver bool, err error)) (at int, isFound bool, err error) {
	for end := n; end-at > 1; {
		middle := at + (end-at)/2
		works, isOver, err := try(at, middle)
		switch {
		case isOver || err != nil:
			return at, false, err
		case works:
			at = middle
		default:
			end = middle
		}
	}
	return at, n > 0, nil
}
