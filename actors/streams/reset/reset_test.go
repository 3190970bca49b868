package reset

import "testing"

func TestATopicIsOfTheLongestNameThatItBeginsWith(t *testing.T) {
	groups := []string{"shop", "shop-eu", "sho", "shop-totals-changelog"}
	for topic, want := range map[string]string{
		"shop-totals-changelog": "shop", "shop-eu-totals-repartition": "shop-eu", "shop-europe-changelog": "shop", "shop-j-subscription-response-topic": "shop",
		"shop-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic": "shop", "shop-orders": "", "shops-totals-changelog": "", "shop-changelog-old": "",
	} {
		if got := Owner(topic, groups); got != want {
			t.Errorf("%s is of %q, not of %q", topic, got, want)
		}
	}
}
