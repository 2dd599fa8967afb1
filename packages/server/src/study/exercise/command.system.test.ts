import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { sourceOf } from '../../../test/fixtures/exercises/variants.ts'
import { runCommandInProcess, Running, temporaryFolder, type Ended } from '../../../test/fixtures/processes.ts'
import { packagePath } from '../../base/package-files.ts'

// Goal: `synod exercise` writes a skeleton, loads a solution, and explains what goes wrong without harming the
// student's files. Method: run the command in temporary projects. checks.sim.test.ts tests the checks themselves.
// `sourceOf` returns the text of a correct solution, with optional replacements. `exercise` runs the command in the
// project's folder.

/** Creates a project with these files, in which synod is installed. */
function project(files: Readonly<Record<string, string>> = {}): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  mkdirSync(join(folder.path, 'node_modules'))
  symlinkSync(packagePath('../synod'), join(folder.path, 'node_modules/synod'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text)
  return folder.path
}

/** Runs the command in this process, where it shares one copy of the library with the solution. */
async function exercise(directory: string, ...args: string[]): Promise<Ended> {
  const previousDirectory = process.cwd()
  process.chdir(directory)
  try {
    return await runCommandInProcess(['exercise', ...args])
  } finally {
    process.chdir(previousDirectory)
  }
}

/** A correct Raft, except that `start` begins with this code. */
function startingWith(code: string): string {
  return sourceOf('raft', { 'start(): void {': `start(): void { ${code}` })
}

test.each([
  { args: ['zab'], message: /paxos, raft/ },
  { args: ['paxos', '--stage', '4'], message: /stages are 1 to 3/ },
  { args: ['raft', '--check', 'figure-9'], message: /use one of .*figure-8/ },
  { args: ['raft', 'missing.mts', '--stage', '1'], message: /does not exist/ },
  { args: ['raft', import.meta.dirname], message: /it is a directory/ },
  { args: ['raft', 'missing.py'], message: /name a TypeScript file/ },
  { args: ['raft', 'missing/raft.mts'], message: /cannot be written/ },
])('exercise $args is refused', async ({ args, message }) => {
  expect(await runCommandInProcess(['exercise', ...args])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(message),
  })
})

test('an existing file is never replaced by the skeleton', async () => {
  const file = join(project({ 'raft.mts': '// notes' }), 'raft.mts')

  const { stderr } = await runCommandInProcess(['exercise', 'raft', file])

  expect(stderr).toContain('has no `export class Raft`')
  expect(readFileSync(file, 'utf8')).toBe('// notes')
})

for (const [name, hint] of Object.entries({ raft: 'did not start an election', paxos: 'did not send prepare' })) {
  test(`the empty ${name} skeleton loads, and its first check says where to begin`, async () => {
    const folder = project()

    // The first run finds no file, and writes the skeleton. The second checks it, and saves the failing run.
    const written = await exercise(folder, name)
    const checked = await exercise(folder, name)

    expect(written.code).toBe(0)
    expect(checked).toMatchObject({ code: 1, stdout: expect.stringContaining(hint) })
    expect(readFileSync(join(folder, `synod-${name}-exercise.json`), 'utf8')).toContain(hint)
  })
}

test('a correct solution exits with 0', async () => {
  const ended = await exercise(project({ 'paxos.mts': sourceOf('paxos') }), 'paxos', '--seeds', '1')

  expect(ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/All \d+ checks passed/) })
})

test('a syntax error is reported with its line', async () => {
  const ended = await exercise(project({ 'raft.mts': '\nconst = 1' }), 'raft')

  expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('raft.mts:2') })
})

test('a .ts file in a CommonJS project gets advice', async () => {
  const folder = project({ 'package.json': '{"type":"commonjs"}', 'raft.ts': sourceOf('raft') })

  const { stderr } = await exercise(folder, 'raft', 'raft.ts')

  expect(stderr).toContain('Rename it to end in .mts')
})

test('an exception is reported with its line, and the replay file replaces no other file', async () => {
  const folder = project({ 'raft.mts': startingWith('this.missing()'), 'synod-raft-exercise.json': 'notes' })

  const { stdout } = await exercise(folder, 'raft')

  expect(stdout).toMatch(/start threw TypeError.*\n +at Raft.start \(raft.mts:\d+/)
  expect(stdout).toContain('The run was not saved')
  expect(readFileSync(join(folder, 'synod-raft-exercise.json'), 'utf8')).toBe('notes')
})

test('Ctrl-C stops a handler, and names the check', async () => {
  const folder = project({ 'raft.mts': startingWith("process.kill(process.pid, 'SIGINT'); for (;;);") })
  // The signal needs a process of its own. It runs from source, like the library that the solution imports.
  const command = ['-C', '@synod/source', packagePath('src/main.ts'), 'exercise', 'raft']
  const running = new Running(process.execPath, command, { directory: folder })
  onTestFinished(() => running.kill())

  const ended = await running.ended()

  expect(ended).toMatchObject({ code: 130, stderr: expect.stringContaining('during first-election') })
})
