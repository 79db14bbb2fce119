// Package manual has the address of oncelog's manual, for messages and help texts.
package manual

// URL is the address of the directory docs. Append a page as a string literal, such as "reference/security.md#authentication-sasl", so that
// TestMessagesLinkToTheManual can check it. A message never has a bare path, because most users have no clone.
const URL = "https://github.com/oncelog/oncelog/blob/main/docs/"
