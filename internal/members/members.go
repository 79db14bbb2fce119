// Package members removes the members of a dead program from their groups, which would otherwise wait until their sessions time out.
package members

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sharegroup"
)

// A Member identifies a member of a group.
type Member struct {
	Group, ID string
	Static    *string // its group.instance.id; the ID alone is enough, too
	Shares    bool    // the group is a share group
}

// Remove leaves the group in the name of m. It is no error if m has gone already.
func Remove(ctx context.Context, client *kgo.Client, m Member) error {
	err := leave(ctx, client, m)
	if err != nil && !errors.Is(err, kerr.UnknownMemberID) {
		return fmt.Errorf("remove a dead member from group %s: %w", m.Group, err)
	}
	return nil
}

func leave(ctx context.Context, client *kgo.Client, m Member) error {
	if m.Shares {
		return sharegroup.Leave(ctx, client, m.Group, m.ID)
	}
	one := kmsg.NewLeaveGroupRequestMember()
	one.MemberID = m.ID
	one.InstanceID = m.Static
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = m.Group
	request.MemberID = m.ID
	request.Members = append(request.Members, one)
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
