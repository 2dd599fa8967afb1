import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { longTimeout, sideJobFlags, SingleMember } from '../fixtures/side-jobs/single-member.ts'

// A member that has data starts even if the files of its side jobs (logs, the audit log, backups, certificates) are
// missing or out of date. `SingleMember` starts real processes, and `said(pattern)` waits until one logs that.

test('only a new member refuses to start without its mount, and one with data uses it once it is back', async () => {
  const single = await SingleMember.create()
  const mount = join(single.folder, 'mount')
  const mountTarget = join(single.folder, 'exported')
  // `sideJobFlags` puts the log `a.log`, the audit log and the backups on the mount. The mount is a link, which leads
  // nowhere until its target is created below.
  symlinkSync(mountTarget, mount)

  const firstStart = await single.start(sideJobFlags(mount)).ended()
  expect(firstStart).toMatchObject({ code: 1, stderr: expect.stringContaining('cannot be opened') })

  // With data, the member serves clients and only reports the failing jobs.
  await single.createData()
  const member = single.start(sideJobFlags(mount))
  await single.expectWrite()
  await member.said(/the backup failed/)
  await member.said(/a\.log cannot be written \(ENOENT.*serves clients/)

  // The mount returns, and the lines that have waited are written.
  mkdirSync(mountTarget)
  await member.said(/saved backup/)
  await expect.poll(() => readFileSync(join(mount, 'a.log'), 'utf8'), longTimeout).toContain('serves clients')
  await expect.poll(() => readFileSync(join(mount, 'audit'), 'utf8'), longTimeout).toContain('KV/Put')
})

test('a member with data starts with an expired certificate, and loads its renewal', async () => {
  const single = await SingleMember.create()
  const authority = new TestAuthority()
  // The validity is given in days from now.
  const expiredYesterday = authority.issue({ from: -3, to: -1 })
  const tls = single.tlsFlags(writePair(single.folder, 'server', expiredYesterday))

  // Without data, the member refuses that certificate.
  const firstStart = await single.start(tls).ended()
  expect(firstStart.code).toBe(1)

  await single.createData()
  const member = single.start(tls)
  await single.expectWrite()
  await member.said(/--cert-file .* expired on/)
  writePair(single.folder, 'server', authority.issue())
  member.signal('SIGHUP')

  await member.said(/certificates reloaded/)
})

// The file may appear later. systemd restarts the member after exit code 1, but not after 2, which means a usage error.
test('a missing key file for --auth-token ends the start with exit code 1, so that a supervisor tries again', async () => {
  const single = await SingleMember.create()

  const ended = await single.start([`--auth-token=jwt,sign-method=HS256,priv-key=${single.folder}/key`]).ended()

  expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('cannot be read') })
})
