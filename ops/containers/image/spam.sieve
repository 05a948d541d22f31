# Moves the mail that rspamd marks as spam into the account's folder for junk.
require ["fileinto", "mailbox", "special-use"];
if header :is "X-Spam" "Yes" {
    fileinto :specialuse "\\Junk" :create "Junk";
    stop;
}
