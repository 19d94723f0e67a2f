/* A file or directory lives as long as a name, a descriptor or a change of names has it. */
#include "tests/sim/fs/inode.h"

#include "base/mem.h"

struct sim_inode *sim_inode_new(struct sim_disk *disk, bool is_dir)
{
    struct sim_inode *inode = MEM_NEW(struct sim_inode);
    inode->refs = 1;
    inode->is_dir = is_dir;
    inode->disk = disk;
    inode->cut = UINT64_MAX;
    list_init(&inode->dirty_link);
    return inode;
}

struct sim_inode *sim_inode_ref(struct sim_inode *inode)
{
    inode->refs++;
    return inode;
}

void sim_inode_unref(struct sim_inode *inode)
{
    if (--inode->refs > 0) {
        return;
    }
    list_remove(&inode->dirty_link);
    sim_file_fini(inode);
    sim_dir_fini(inode);
    mem_free(inode);
}
