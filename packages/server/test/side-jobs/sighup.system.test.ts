import { readdirSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { canUse } from '../../../../scripts/programs.ts'
import { launch, longTimeout, SingleMember, stop } from '../fixtures/side-jobs/single-member.ts'

// SIGHUP means that a terminal was closed, but log rotation sends it too. So it stops a member only if that has a
// terminal. `SingleMember` starts real processes, and `said(pattern)` waits until one logs that.

test('without a terminal, SIGHUP reopens the log file, and the member keeps serving', async () => {
  const single = await SingleMember.create()
  const log = join(single.folder, 'log')
  const member = single.start([`--log-outputs=${log}`])
  await single.expectWrite()
  renameSync(log, `${log}.1`)

  member.signal('SIGHUP')

  await expect.poll(() => readdirSync(single.folder), longTimeout).toContain('log')
  await single.expectWrite()
  expect(await stop(member)).toBe(0)
  expect(readFileSync(log, 'utf8')).toContain('"stopped"')
})

test.runIf(canUse('script'))('with a terminal, SIGHUP stops the member', async () => {
  const single = await SingleMember.create()
  const quotedWords = single.command.map((word) => `'${word}'`)
  // The shell prints its process ID, which `exec` passes on to the member.
  const command = `echo pid $$; exec ${quotedWords.join(' ')}`
  // `script` runs the command in a pseudo-terminal.
  const terminal = launch('script', ['--quiet', '--return', '--command', command, '/dev/null'])
  const [, pid] = await terminal.said(/pid (\d+)\s/)
  await terminal.said(/serves clients/)

  process.kill(Number(pid), 'SIGHUP')

  expect(await terminal.ended()).toMatchObject({ code: 0, stdout: expect.stringContaining('stopped') })
})
