import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { servedAddress } from './served-address.ts'

// A folder stands in for /proc. `npm run deployment:check` runs the health check in real containers.

function addProcess(proc: string, pid: string, { command = '', variables = '', mounts = 'mnt:[1]' }): void {
  const terminated = (words: string): string => `${words.replaceAll(' ', '\0')}\0`

  mkdirSync(join(proc, pid, 'ns'), { recursive: true })
  symlinkSync(mounts, join(proc, pid, 'ns/mnt'))
  writeFileSync(join(proc, pid, 'ns', mounts), '')
  writeFileSync(join(proc, pid, 'cmdline'), terminated(command))
  writeFileSync(join(proc, pid, 'environ'), terminated(variables))
}

test.each([
  [{ command: 'synod replicate serve' }, '127.0.0.1:8080'],
  [{ command: 'synod replicate serve', variables: 'SYNOD_HTTP_LISTEN=' }, '127.0.0.1:8080'],
  [{ command: 'synod replicate serve', variables: 'SYNOD_HTTP_LISTEN=db1:81' }, 'db1:81'],
  [{ command: 'synod replicate serve --http-listen [::]:82', variables: 'SYNOD_HTTP_LISTEN=db1:81' }, '[::1]:82'],
  [{ command: 'docker-init -- synod replicate serve --http-listen=0.0.0.0:83' }, '127.0.0.1:83'],
  [{ command: 'synod start' }, undefined],
  [{ command: 'synod replicate status' }, undefined],
  [{ command: 'synod replicate serve', mounts: 'mnt:[2]' }, undefined],
])('beside the process %j, the address is %s', (other, address) => {
  using proc = temporaryFolder()
  addProcess(proc.path, 'self', { command: 'synod healthcheck' })
  addProcess(proc.path, '7', other)
  // This process has ended since the folder was listed.
  mkdirSync(join(proc.path, '3'))

  expect(servedAddress(proc.path)).toBe(address)
})
