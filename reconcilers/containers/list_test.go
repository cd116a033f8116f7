package containers_test

import _ "golem/reconcilers" // the list of kinds tells package installed about apt
