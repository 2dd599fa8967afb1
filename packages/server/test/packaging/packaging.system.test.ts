import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { exitCodes } from '../../src/base/exit.ts'

// Goal: the files in packaging/ work with this version. Method: they are read, and systemd verifies the unit if it is
// installed. `npm run kubernetes:check` covers the Helm chart.

const packaging = join(import.meta.dirname, '../../../../packaging')

function read(name: string): string {
  return readFileSync(join(packaging, name), 'utf8')
}

describe.each(['synod.service', 'synod-sqlite.service'])('the systemd unit %s', (name) => {
  const unit = read(name)

  test('gets readiness from the member, and does not restart after errors that a restart cannot fix', () => {
    expect(unit).toContain('Type=notify\n')
    expect(unit).toContain('NotifyAccess=all\n')
    expect(unit).toContain(`RestartPreventExitStatus=${exitCodes.usage}\n`)
  })

  test.skipIf(spawnSync('systemd-analyze', ['--version']).status !== 0)('passes systemd verification', () => {
    const folder = mkdtempSync(join(tmpdir(), 'synod-unit-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, name)
    // systemd checks that the program and the user exist, so replace them with ones that do on this machine.
    const installed = unit
      .replace('=/usr/bin/synod', `="${process.execPath}"`)
      .replace(/^(User|Group)=synod$/gm, '$1=root')
    writeFileSync(file, installed)

    const { stderr, status } = spawnSync('systemd-analyze', ['verify', file], { encoding: 'utf8' })

    expect(stderr.split('\n').filter((line) => line.includes(name))).toEqual([])
    expect(status).toBe(0)
  })
})

test('the container image runs the single executable', () => {
  expect(read('Containerfile')).toContain('npm run build:executable')
})

test('the container is unprivileged, and is built from the lock file', () => {
  const file = read('Containerfile')

  expect(file).toMatch(/^USER 65532:65532$/m)
  expect(file).toContain('npm ci --ignore-scripts')
  expect(file).toMatch(/^VOLUME \/var\/lib\/synod$/m)
  expect(file).toContain('HEALTHCHECK')
})
