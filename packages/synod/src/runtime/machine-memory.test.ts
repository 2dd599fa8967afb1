import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { controlGroupLimit } from './machine-memory.ts'

/** `groups` is the content of /proc/self/cgroup, and `files` are those below /sys/fs/cgroup. */
function limitWith(groups: string, files: Record<string, string>): number {
  using root = mkdtempDisposableSync(join(tmpdir(), 'synod-groups-'))
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, `${text}\n`)
  }

  write(join(root.path, 'proc/self/cgroup'), groups)
  for (const [name, text] of Object.entries(files)) write(join(root.path, 'sys/fs/cgroup', name), text)
  return controlGroupLimit(root.path)
}

test.each(['memory.max', 'db.slice/memory.max', 'db.slice/memory.high', 'db.slice/db.service/memory.max'])(
  'in version 2, the lowest limit counts if it is in %s',
  (file) => {
    const others = { 'db.slice/db.service/memory.high': '5000', 'other.slice/memory.max': '10' }

    expect(limitWith('0::/db.slice/db.service', { ...others, [file]: '1000' })).toBe(1000)
  },
)

test.each([
  { place: 'on the host', file: 'memory/task/container/memory.stat' },
  { place: 'in a container that sees only its own group', file: 'memory/memory.stat' },
])("in version 1, a parent's limit counts $place", ({ file }) => {
  const groups = '5:cpu,cpuacct:/other\n4:memory:/task/container\n0::/'
  const statistics = 'cache 7\nhierarchical_memory_limit 1000\nhierarchical_memsw_limit 2000'

  expect(limitWith(groups, { [file]: statistics })).toBe(1000)
})

test('there is no limit if no group has one, or if their files are missing', () => {
  expect(limitWith('0::/db.slice', { 'db.slice/memory.max': 'max' })).toBe(Infinity)
  expect(limitWith('4:memory:/db.slice', {})).toBe(Infinity)
  expect(limitWith('', {})).toBe(Infinity)
})
