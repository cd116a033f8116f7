package apply

import (
	"reflect"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestALeafThatIsSetAsideSharesNoFieldWithTheNextOne(t *testing.T) {
	x := &executor{planResult: planResult{world: port.NewWorld(&host.Host{}, nil)}}
	defer x.world.Close()
	own := &savedState{
		leaf: leafState{isRefiring: true},
		lent: lentState{&port.StartedUnits{}, time.Second, time.Minute, true, []string{"leaf"}, []string{"system"}, []string{"user"}},
	}
	want := *own
	x.world.Timeout, x.world.UpTime = 0, 0
	x.swapState(own)
	if !reflect.ValueOf(*own).IsZero() {
		t.Errorf("swapState leaves a field behind: %+v", *own)
	}
	x.swapState(own)
	if !reflect.DeepEqual(*own, want) {
		t.Errorf("the state comes back as %+v", *own)
	}
}
