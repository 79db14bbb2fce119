// Package access decides what an authenticated client may do. It applies the cluster's ACLs, which package acl evaluates, to
// requests, and reports denials.
//
//	authorizer.go   keeps an index of the current ACLs
//	permissions.go  checks the permissions of one request, and explains a denial
//	denial_log.go   logs denials, with a limit for each user
package access
