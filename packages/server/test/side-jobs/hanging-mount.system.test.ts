import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { canUse } from '../../../../scripts/programs.ts'
import { askHttp } from '../fixtures/ask-http.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { HangingMount } from '../fixtures/hanging-mount.ts'
import { freePorts } from '../fixtures/ports.ts'
import {
  launch,
  longTimeout,
  newFolder,
  sideJobFlags,
  SingleMember,
  stop,
} from '../fixtures/side-jobs/single-member.ts'

// @module-tag slow
// Its quicker twin is unusable-files.system.test.ts.

// A side job (logs, the audit log, backups, certificate reloads) never keeps a member from starting, serving or
// stopping, even if system calls on its files hang.
//
// `HangingMount` is a directory in which such calls can be made to hang. It affects only the processes that are given
// it as their last argument, and it needs gcc to be built. `sideJobFlags` puts the audit log, the backups, and the four
// logs a.log to d.log into a directory. `startRedirected` sends a member's own output to a file. `said(pattern)` waits
// until a process logs that.

describe.runIf(canUse('gcc'))('with a mount that hangs', () => {
  test('a member serves, handles signals, and later writes the lines that have waited', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    const tls = single.tlsFlags(writePair(mount.path, 'server', new TestAuthority().issue()))
    const output = join(mount.path, 'output')
    const member = single.startRedirected(output, [...sideJobFlags(mount.path), ...tls], mount)
    await single.expectWrite()

    mount.hang('all')
    // The compaction makes the member log a line. The signals make it reload its certificates and reopen its logs.
    await askHttp(single.port, 'POST', '/v3/kv/compaction', JSON.stringify({ revision: 2 }))
    for (let round = 0; round < 10; round++) {
      member.signal(round % 2 === 0 ? 'SIGHUP' : 'SIGUSR1')
      await single.expectWrite()
    }

    mount.recover()
    for (const file of [output, join(mount.path, 'd.log')]) {
      await expect.poll(() => readFileSync(file, 'utf8'), longTimeout).toContain('history before revision 2')
      await expect.poll(() => readFileSync(file, 'utf8'), longTimeout).toContain('certificates reloaded')
    }

    // The member can also stop while the mount hangs.
    mount.hang('all')
    expect(await stop(member)).toBe(0)
  })

  test('a member with data starts, serves and stops', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    await single.createData()
    mount.hang('all')

    const member = single.start(sideJobFlags(mount.path), mount)

    await single.expectWrite()
    await member.said(/a\.log cannot be written \(a write has not finished/)
    expect(await stop(member)).toBe(0)
    expect(member.stderr).toContain('stopping without waiting for --backup-dir')
  })

  test('a start that fails ends the process', async () => {
    const single = await SingleMember.create()
    const mount = new HangingMount(single.folder)
    single.start([])
    await single.expectWrite()
    mount.hang('writes')

    // The second start fails because the first member is still running, and it cannot even write its error.
    const second = single.startRedirected(join(mount.path, 'output'), [], mount)

    expect((await second.ended()).code).toBe(1)
  })

  test.each(['all', 'writes'] as const)('replicate() applies commands while backups wait: %s', async (calls) => {
    const folder = newFolder()
    const mount = new HangingMount(folder)
    // This program starts six backups into the mount, applies commands, prints "written", and then waits for the
    // backups.
    const program = join(import.meta.dirname, '../fixtures/backing-up.ts')
    const args = [join(folder, 'data'), mount.path, String(await freePorts(1))]
    mount.hang(calls)

    const running = launch(process.execPath, ['-C', '@synod/source', program, ...args], mount)
    await running.said(/written/)
    mount.recover()

    expect((await running.ended()).code).toBe(0)
    expect(readdirSync(mount.path)).toHaveLength(6)
  })
})
