import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderWith, recorded } from '../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../test/fixtures/ports.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { exitCodes } from '../base/exit.ts'

// Goal: in the container image, data is never silently kept in another place than the operator has configured. Method:
// run commands with SYNOD_DEFAULT_DATA_DIR, which the image sets. `folderWith` creates a temporary folder with the
// given files. A directory has a member's data if it has the file `identity`.

/** Writes a configuration file that sets this data directory, and returns the flag that names the file. */
async function configFlag(directory: string): Promise<string> {
  const port = await freePorts(2)
  const config = [
    `data-dir: ${directory}`,
    `listen-client-urls: 127.0.0.1:${port}`,
    `listen-peer-urls: http://127.0.0.1:${port + 1}`,
  ].join('\n')
  return `--config-file=${join(folderWith({ config }), 'config')}`
}

test("the image's directory is used unless a configuration file names another", async () => {
  const volume = folderWith({})
  const configured = folderWith({})
  const etcdSnapshot = join(folderWith({ db: recorded('3.7-saved.db') }), 'db')
  const restore = ['snapshot', 'restore', etcdSnapshot]
  const hasData = (directory: string): boolean => existsSync(join(directory, 'identity'))

  await runCommandInProcess([...restore, await configFlag(configured)], { SYNOD_DEFAULT_DATA_DIR: volume })
  expect(hasData(configured)).toBe(true)
  expect(hasData(volume)).toBe(false)

  await runCommandInProcess(restore, { SYNOD_DEFAULT_DATA_DIR: volume })
  expect(hasData(configured)).toBe(true)
  expect(hasData(volume)).toBe(true)
})

test("a member does not start empty while its data is in the image's directory", async () => {
  const environment = { SYNOD_DEFAULT_DATA_DIR: folderWith({ identity: '' }) }

  // `doctor` reads the settings as `start` does, but starts no member.
  const { code, stderr } = await runCommandInProcess(['doctor', await configFlag(folderWith({}))], environment)

  expect(code).toBe(exitCodes.usage)
  expect(stderr).toContain("has a member's data")
})

test('a variable that overrides the configuration file is reported', async () => {
  vi.stubEnv('SYNOD_DATA_DIR', folderWith({}))
  onTestFinished(() => void vi.unstubAllEnvs())

  const { stdout } = await runCommandInProcess(['doctor', await configFlag(folderWith({}))])

  expect(stdout).toContain('SYNOD_DATA_DIR overrides data-dir')
})
