/* Words to the service manager, as sd_notify(3) sends them: "READY=1", "STOPPING=1". */
#ifndef DAEMON_NOTIFY_H
#define DAEMON_NOTIFY_H

/* To the socket that $NOTIFY_SOCKET names; NULL or "": nobody asked, nothing is sent. A manager
 * that does not listen is no reason to stop: errors are ignored, as it will say itself what it
 * missed. */
void daemon_notify(const char *socket_name, const char *text);

#endif
