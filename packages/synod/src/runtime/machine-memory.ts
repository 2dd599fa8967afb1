/**
 * Finds out how much memory the system allows this process.
 *
 * @module
 */
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { join } from 'node:path'

/** Returns the memory of the machine, or the lowest limit of a control group around this process, in bytes. */
export function machineMemory(): number {
  // Node.js reads only the process's own group. Without a limit, it reports 0, or more than the machine has.
  const ownLimit = process.constrainedMemory() || Infinity
  const groupLimit = process.platform === 'linux' ? controlGroupLimit('/') : Infinity

  return Math.min(totalmem(), ownLimit, groupLimit)
}

/**
 * Returns the lowest memory limit of the process's control group and its parents, such as a slice of systemd. `root` is
 * the directory that has `proc` and `sys`.
 */
export function controlGroupLimit(root: string): number {
  const mount = join(root, 'sys/fs/cgroup')

  // A line names a hierarchy's controllers, and the group: "4:memory:/db.slice/db.service". Version 2 names none.
  const lines = textOf(join(root, 'proc/self/cgroup')).matchAll(/^\d+:([^:\n]*):(.*)$/gm)

  const limits = [...lines].flatMap(([, controllers = '', group = '']) => {
    if (controllers === '') return groupAndParents(mount, group).map(limitInVersion2)

    const hasMemory = controllers.split(',').includes('memory')
    return hasMemory ? groupAndParents(join(mount, 'memory'), group).map(limitInVersion1) : []
  })
  return Math.min(...limits)
}

/** Returns their directories. A container may have its own group at the mount point, and none of the others. */
function groupAndParents(mount: string, group: string): string[] {
  const names = group.split('/')
  return names.map((_, depth) => join(mount, ...names.slice(0, depth + 1)))
}

/** This figure includes the limits of parents that a container hides. */
function limitInVersion1(directory: string): number {
  const statistics = textOf(join(directory, 'memory.stat'))
  return bytesIn(/^hierarchical_memory_limit (\d+)$/m.exec(statistics)?.[1])
}

function limitInVersion2(directory: string): number {
  return Math.min(bytesIn(textOf(join(directory, 'memory.max'))), bytesIn(textOf(join(directory, 'memory.high'))))
}

/** Anything but a positive number, such as "max", means "unlimited". */
function bytesIn(text: string | undefined): number {
  return Number(text) || Infinity
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    // A group has these files only if its memory is controlled, and a sandbox may deny access to them.
    return ''
  }
}
