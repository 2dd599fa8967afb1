import { mkdirSync, readdirSync, statSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderWith, recorded } from '../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../test/fixtures/ports.ts'
import { runCommandInProcess, synod } from '../../test/fixtures/processes.ts'
import { NodeDisk } from 'synod/internal/runtime'

// Neither an interrupted import nor a run of etcd leaves a data directory that is later misread. `folderWith` creates a
// temporary folder with the given files.

/** Imports a snapshot that etcd 3.7 has saved. */
async function restore(directory: string): ReturnType<typeof runCommandInProcess> {
  const file = join(folderWith({ db: recorded('3.7-saved.db') }), 'db')
  return runCommandInProcess(['snapshot', 'restore', file, '--data-dir', directory])
}

/** The flags for a member that listens on free ports. */
async function listenFlags(): Promise<string[]> {
  const port = await freePorts(2)
  return [`--listen-client-urls=127.0.0.1:${port}`, `--initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`]
}

/** Calls `act` in the middle of the next import: at its first sync, when it has written its snapshot. */
function duringImport(act: () => void): void {
  const spy = vi.spyOn(NodeDisk.prototype, 'sync').mockImplementationOnce(function (this: NodeDisk, name, done) {
    act()
    this.sync(name, done)
  })
  onTestFinished(() => spy.mockRestore())
}

// The directory is either one that the import has to create, or the existing parent itself.
test.each(['new', '.'])('Ctrl-C undoes an import into the directory %j', async (name) => {
  const parent = folderWith({})
  const directory = join(parent, name)
  // Call the command's own handler for Ctrl-C, which is the one that was added last.
  duringImport(() => process.listeners('SIGINT').at(-1)?.('SIGINT'))

  const interrupted = await restore(directory)

  // 130 is the usual exit code after SIGINT.
  expect(interrupted).toMatchObject({ code: 130, stderr: expect.stringContaining('nothing was restored') })
  expect(readdirSync(join(parent, name)).filter((file) => !file.startsWith('.lock'))).toEqual(['restoring'])

  // The marker keeps a member from starting empty, but does not block another attempt.
  expect(await restore(directory)).toMatchObject({ code: 0 })
})

test('start, doctor and another import all explain an import that was killed', async () => {
  // Recreate the files that exist halfway through an import.
  const source = folderWith({})
  let names: string[] = []
  duringImport(() => {
    names = readdirSync(source)
  })
  await restore(source)
  const directory = folderWith(Object.fromEntries(names.map((name) => [name, ''])))

  const flags = ['--data-dir', directory, ...(await listenFlags())]
  const explained = expect.stringMatching(/incomplete import.*delete the files in this directory/)

  expect(await restore(directory)).toMatchObject({ code: 2, stderr: explained })
  expect(await runCommandInProcess(['start', ...flags])).toMatchObject({ code: 2, stderr: explained })
  expect(await runCommandInProcess(['doctor', ...flags])).toMatchObject({ code: 1, stdout: explained })
})

test('an import leaves a file where etcd would create its directory', async () => {
  const directory = folderWith({})
  await restore(directory)

  expect(statSync(join(directory, 'member')).isFile()).toBe(true)

  // Synod's own commands do not mistake that file for etcd's data.
  const doctor = await runCommandInProcess(['doctor', '--data-dir', directory, ...(await listenFlags())])
  expect(doctor.stdout).not.toContain('etcd has')
  const status = await runCommandInProcess(['snapshot', 'status', directory])
  expect(status.stderr).toContain('synod snapshot save --data-dir')
})

test("start and doctor report that etcd has run in a member's directory", async () => {
  const directory = folderWith({})
  const flags = ['--data-dir', directory, ...(await listenFlags())]
  const logOfOneRun = async (): Promise<string> => {
    const member = synod(['start', ...flags])
    onTestFinished(async () => member.kill())
    await member.said(/serves clients/)
    await member.kill()
    return member.stdout + member.stderr
  }
  const warning = /etcd has run in .* Synod does not include them/

  expect(await logOfOneRun()).not.toMatch(warning)

  // Synod's file `member` keeps etcd from creating its directory of that name, but older releases wrote no such file.
  // Replace the file with the directory that etcd would then have left.
  unlinkSync(join(directory, 'member'))
  mkdirSync(join(directory, 'member/wal'), { recursive: true })
  expect(await logOfOneRun()).toMatch(warning)
  expect((await runCommandInProcess(['doctor', ...flags])).stdout).toMatch(warning)
})
