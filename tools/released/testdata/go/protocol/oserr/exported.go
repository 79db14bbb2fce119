package oserr

func IsAddressInUse(err error) bool { panic(0) }
func IsBrokenPipe(err error) bool   { panic(0) }
func IsReset(err error) bool        { panic(0) }
