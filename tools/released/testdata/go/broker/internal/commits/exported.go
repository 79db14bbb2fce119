package commits

type Holder struct {
	_ [0]func()
}
