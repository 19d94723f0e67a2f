/* Settings that change while the broker runs (KIP-226).
 *
 * `broker->settings` is what counts at the moment: the file's settings, and over them the dynamic
 * values that the newest image has for this broker. Who reads a value each time he needs it follows
 * by himself; who keeps one is told here. */
#ifndef BROKER_DYNAMIC_H
#define BROKER_DYNAMIC_H

#include "broker/broker.h"
#include "daemon/settings/alter.h"

struct daemon_own_controller;

/* Rates of replication, from broker->settings; at start. */
void broker_dynamic_set_rates(struct broker *broker);

/* Sets the listeners up by the stored settings, before the first image is published. Errors: as
 * broker_listening_restart(). The broker must not serve then: the settings of its file, which may
 * admit more, are no substitute. */
enum err broker_dynamic_start(struct broker *broker, const struct metadata_image *image,
                              struct buf *why) MUST_USE;

/* The dynamic values of this broker, or of all, may have changed. */
void broker_dynamic_apply(struct broker *broker, const struct metadata_image *previous);

/* For struct daemon_alterer. `own` is the controller in the same process, or NULL. */
enum err broker_dynamic_try(struct broker *broker, const struct daemon_own_controller *own,
                            const struct daemon_trial *trial, struct buf *why) MUST_USE;
struct daemon_alter_route broker_dynamic_route(const struct broker *broker, int32_t id);

#endif
