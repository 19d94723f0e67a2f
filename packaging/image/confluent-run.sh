#!/bin/bash
# /etc/confluent/docker/run. `craft run` does the work of Confluent's three steps, but users append
# commands to the first, such as a `kafka-storage format` that adds a user.
exec 2>&1
configure=/etc/confluent/docker/configure

has_data() {
    local dirs
    dirs=$(craft run --print "$@" 2> /dev/null | sort | sed -n 's/^log\.dirs\?=//p' | tail -n 1)
    [ -e "${dirs%%,*}/meta.properties" ]
}

# A node with data starts even if the step fails: an appended format may name another cluster id.
if [ "$(< $configure)" != "$(< /usr/share/craft/originals$configure)" ] &&
    ! bash -e $configure && ! has_data "$@"; then
    echo "$configure was edited and has failed, so the node is not formatted"
    exit 1
fi
exec craft run "$@"
