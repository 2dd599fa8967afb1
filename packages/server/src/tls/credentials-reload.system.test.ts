import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { writePair } from '../../test/fixtures/certificates.ts'
import { authority, checkTwice, writeTlsFiles } from '../../test/fixtures/tls/tls-files.ts'
import { hostCheck } from './name-checks.ts'

// TLS files that are replaced at runtime are used, unless they are bad. `credentials.check()` polls the files, and
// loads a change when two checks in a row find the same files. `writeTlsFiles` writes a valid pair named `a`.
// `authority` issues certificates for 127.0.0.1, valid `from` and `to` a number of days from now.

describe('while a member runs', () => {
  test('unchanged files are not reloaded', async () => {
    const credentials = writeTlsFiles().open()
    const onRenewed = vi.fn<() => void>()
    credentials.onRenewed(onRenewed)
    const before = credentials.options().cert

    await checkTwice(credentials)

    expect(credentials.options().cert).toBe(before)
    expect(onRenewed).not.toHaveBeenCalled()
  })

  test('replaced files are reloaded when all of them have stopped changing', async () => {
    const tls = writeTlsFiles()
    const credentials = tls.open()
    const onRenewed = vi.fn<() => void>()
    credentials.onRenewed(onRenewed)
    const next = authority.issue({ name: 'next' })

    // Between the two writes, the files do not match.
    writeFileSync(tls.settings.key.path, next.key)
    await credentials.check()
    writeFileSync(tls.settings.certificate.path, next.certificate)
    await credentials.check()
    expect(onRenewed).not.toHaveBeenCalled()

    await credentials.check()
    expect(onRenewed).toHaveBeenCalledOnce()
    expect(credentials.options().cert).toBe(next.certificate)
    expect(tls.logged.filter((line) => line.startsWith('error'))).toEqual([])
  })

  test('a listener that was removed is not told of a reload', () => {
    const credentials = writeTlsFiles().open()
    const onRenewed = vi.fn<() => void>()
    const removeListener = credentials.onRenewed(onRenewed)

    removeListener()
    credentials.reload()

    expect(onRenewed).not.toHaveBeenCalled()
  })

  test('unusable files leave the old ones in effect, are reported once, and can be fixed', async () => {
    const tls = writeTlsFiles()
    const credentials = tls.open()
    const before = credentials.context()
    const errors = (): string[] => tls.logged.filter((line) => line.startsWith('error'))

    // However often the files are checked, the problem is logged once.
    const expired = authority.issue({ from: -3, to: -1 })
    writePair(tls.directory, 'a', expired)
    for (let i = 0; i < 5; i++) await credentials.check()
    expect(credentials.context()).toBe(before)
    expect(errors()).toEqual([expect.stringMatching(/the old ones stay in effect.*--cert-file .* expired/)])

    // Another problem is reported again.
    rmSync(tls.settings.key.path)
    for (let i = 0; i < 5; i++) await credentials.check()
    expect(errors()).toHaveLength(2)
    expect(credentials.context()).toBe(before)

    writePair(tls.directory, 'a', authority.issue())
    await checkTwice(credentials)
    expect(credentials.context()).not.toBe(before)
    expect(errors()).toHaveLength(2)
  })

  test('a renewal from a clock that is ahead is loaded once it is valid', async () => {
    const tls = writeTlsFiles()
    const credentials = tls.open()
    const early = authority.issue({ from: 1 })
    writePair(tls.directory, 'a', early)

    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    // The renewal becomes valid after 24 hours, and expires after 120.
    const hourMs = 3_600_000
    for (let hour = 0; hour < 100; hour++) {
      await credentials.check()
      vi.advanceTimersByTime(hourMs)
    }

    expect(credentials.options().cert).toBe(early.certificate)
    expect(tls.logged.filter((line) => !line.startsWith('warn'))).toEqual([
      expect.stringMatching(/^error: .*is not valid before/),
      expect.stringMatching(/^info: certificates reloaded/),
    ])
  })

  test('a file replaced by a rename is detected', async () => {
    const tls = writeTlsFiles()
    const credentials = tls.open()
    const other = writePair(tls.directory, 'b', authority.issue())
    renameSync(other.key, tls.settings.key.path)
    renameSync(other.cert, tls.settings.certificate.path)

    await checkTwice(credentials)
    expect(tls.logged).toContainEqual(expect.stringContaining('info: certificates reloaded'))
  })

  test('a new certificate must pass the same checks as the first', async () => {
    const tls = writeTlsFiles()
    const credentials = tls.open(['server'], hostCheck([{ host: '127.0.0.1', flag: '--listen-client-urls' }]))
    writePair(tls.directory, 'a', authority.issue({ hosts: ['10.0.0.1'] }))

    await checkTwice(credentials)
    expect(tls.logged).toContainEqual(expect.stringMatching(/^error: .*does not name 127.0.0.1/))
  })
})
