package parallel

import (
	"fmt"
	"slices"
	"testing"
)

func TestEachIndexIsVisitedOnce(t *testing.T) {
	for _, n := range []int{0, 1, chunkSize, chunkSize + 1, 10*chunkSize - 1} {
		visits := make([]int, n)
		err := Chunks(n, func(from, to int) error {
			for i := from; i < to; i++ {
				visits[i]++
			}
			return nil
		})
		if err != nil || !slices.Equal(visits, slices.Repeat([]int{1}, n)) {
			t.Errorf("of %d indexes, the visits are %v, and the error is %v", n, visits, err)
		}
	}
}

func TestTheFirstErrorInOrderIsReturned(t *testing.T) {
	err := Chunks(10*chunkSize, func(from, _ int) error {
		if from < 3*chunkSize {
			return nil
		}
		return fmt.Errorf("chunk %d", from/chunkSize)
	})
	if err == nil || err.Error() != "chunk 3" {
		t.Errorf("the error is %v", err)
	}
}
