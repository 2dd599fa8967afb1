import fs from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { assert } from '../core/index.ts'
import { Scribe, Scribes } from '../../test/fixtures/runtime/scribes.ts'

// If `startMember` fails, it reports why and releases the member's directory. Each test ends with a successful start in
// the same directory, which proves the release.
//
// `scribes.start` calls `startMember` for a minimal member, a `Scribe`. The option `open` creates the member instead.
// It returns a promise of the member's identity, for which `startMember` waits before it listens.

const neverResolves = async (): Promise<never> => new Promise(() => {})

test('a failed start releases the directory', async () => {
  const scribes = new Scribes()
  const b = await scribes.start('b')

  const portInUse = { listen: { host: '127.0.0.1', port: b.port } }
  await expect(scribes.start('a', portInUse)).rejects.toMatchObject({
    name: 'StartFailed',
    detail: { code: 'address' },
  })

  // Opening the disk unlinks leftover files with such a name, which fails for a directory.
  const leftover = join(scribes.directoryOf('a'), '.filling-spare')
  fs.mkdirSync(leftover)
  await expect(scribes.start('a')).rejects.toMatchObject({ name: 'StartFailed', detail: { code: 'directory' } })

  fs.rmdirSync(leftover)
  await scribes.start('a', { sendsTo: b })
})

test('a member that halts during startup never listens, and reports why', async () => {
  const scribes = new Scribes()

  const failing = scribes.start('a', {
    open: (ports) => {
      ports.disk.list(() => ports.halt({ code: 'corrupt', message: 'the identity cannot be read' }))
      return { host: new Scribe(ports), identity: neverResolves() }
    },
  })

  await expect(failing).rejects.toMatchObject({ name: 'HaltedAtStart', halt: { code: 'corrupt' } })
  // The rejection is the only report: `onHalt` is not called.
  expect(scribes.halts).toEqual([])
  await scribes.start('a')
})

test('the start is rejected if the member halts while `open` waits for the disk', async () => {
  const scribes = new Scribes()

  const failing = scribes.start('a', {
    open: async (ports) => {
      ports.disk.list(() => assert(false, 'the directory can be listed'))
      return neverResolves()
    },
  })

  await expect(failing).rejects.toMatchObject({ name: 'HaltedAtStart', halt: { code: 'assertion' } })
  await scribes.start('a')
})

test('the start is rejected if a disk operation throws instead of calling back', async () => {
  const scribes = new Scribes()

  const failing = scribes.start('a', {
    open: (ports) => {
      ports.disk.list(() => ports.disk.sync('../outside-the-directory', () => {}))
      return { host: new Scribe(ports), identity: neverResolves() }
    },
  })

  await expect(failing).rejects.toThrow('plain file name')
  await scribes.start('a')
})
