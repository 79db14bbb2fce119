package decision

type Holder struct {
	_ struct{}
}
