/* A directory as an object store: one file for each object, under its key.
 *
 * Any number of processes may share it. A put writes ROOT/.tmp/RANDOM, syncs it, renames it and
 * syncs the directories above it. ROOT is never created: if it is missing, a disk is not mounted,
 * and that must not look like an empty store. */
#ifndef OBJECTS_DIRECTORY_H
#define OBJECTS_DIRECTORY_H

#include "objects/backend.h"

struct objects_backend objects_directory_new(const struct objects_options *options,
                                             const char *root, const char *prefix);

#endif
