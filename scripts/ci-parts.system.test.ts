import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'

// Goal: `.ci/run` fails if its checks change the working tree, and only then. Method: run a job of one line with the
// functions of .ci/parts.sh, in a small repository that has uncommitted edits.

const parts = join(import.meta.dirname, '../.ci/parts.sh')
let folder: string

function write(name: string, text: string): void {
  writeFileSync(join(folder, name), text)
}

function git(...args: string[]): void {
  const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false']
  execFileSync('git', [...identity, ...args], { cwd: folder, stdio: 'ignore' })
}

function runJob(commands: string): { status: number | null; stdout: string } {
  const script = `
    set -euo pipefail
    source "$1"
    job_only() { ${commands}; }
    run_jobs only
    finish only`
  return spawnSync('bash', ['-c', script, 'bash', parts], { cwd: folder, encoding: 'utf8' })
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-ci-'))
  write('.gitignore', 'dist/\n')
  write('committed', 'first')
  write('edited', 'first')
  git('init')
  git('add', '.')
  git('commit', '--message', 'Begin')

  write('edited', 'second')
  write('new draft', 'first')
})

afterEach(() => rmSync(folder, { recursive: true }))

test('earlier edits and ignored files do not fail a run', () => {
  const { status, stdout } = runJob('mkdir dist; touch dist/built')

  expect(stdout).toContain('1 passed, 0 failed, 0 skipped')
  expect(status).toBe(0)
})

test.each([
  ['leaves a data directory', 'mkdir -p data/a; touch data/a/.lock', 'data/a/.lock'],
  ['changes a committed file', 'echo more >>committed', 'committed'],
  ['deletes a committed file', 'rm committed', 'committed'],
  ['changes a file that was already edited', 'echo more >>edited', 'edited'],
  ['undoes an edit', 'git checkout --quiet edited', 'edited'],
  ['changes an untracked file', 'echo more >>"new draft"', 'new draft'],
])('a run that %s fails, and names the file', (_, commands, path) => {
  const { status, stdout } = runJob(commands)

  expect(stdout).toContain(`--- clean-tree: check_tree\n${path}\nerror:`)
  expect(status).toBe(1)
})

test('without a repository, the check is skipped', () => {
  rmSync(join(folder, '.git'), { recursive: true })

  const { status, stdout } = runJob('touch stray')

  expect(stdout).toContain('0 passed, 0 failed, 1 skipped')
  expect(status).toBe(0)
})
