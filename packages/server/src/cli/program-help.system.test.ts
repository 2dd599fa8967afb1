import { describe, expect, test, vi } from 'vitest'
import { run, runCommandInProcess, synod } from '../../test/fixtures/processes.ts'
import { addRegisteredProtocols } from '../study/program.ts'
import { createProgram } from './program.ts'

// Goal: the help is complete and fits a terminal. `run` and `synod` start the command as a process.

function words(command: string): string[] {
  return command.split(' ').filter((word) => word !== '')
}

/** Defining all commands costs far more than printing a page, so the pages come from one program. */
const program = createProgram([], {}, () => {})

/** Returns what the command prints for `--help`. It must exit with 0. */
async function helpOf(command: string): Promise<string> {
  const argv = ['node', 'synod', ...words(command), '--help']
  await addRegisteredProtocols(program, argv)

  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  // The parser throws where it would exit.
  await expect(program.parseAsync(argv), command).rejects.toMatchObject({ exitCode: 0 })
  return write.mock.calls.map(([text]) => String(text)).join('')
}

/** The commands that have subcommands. The empty one is `synod` itself. */
const groups = [
  '',
  'auth',
  'user',
  'role',
  'cluster',
  'kubernetes',
  'lease',
  'member',
  'alarm',
  'endpoint',
  'snapshot',
  'replicate',
  'replicate archive',
  'certificates',
  'chain',
  'chain attack',
]

/** Every command in the help that has no subcommands. */
async function allCommands(): Promise<string[]> {
  const found: string[] = []
  for (const group of groups) {
    const page = await helpOf(group)
    // The list of commands is between the options and the examples.
    const list = page.replace(/^Examples?:[^]*/m, '').replace(/^[^]*?^Options:/m, '')
    // In that list, each command's name is indented by two spaces.
    for (const [, name = ''] of list.matchAll(/^ {2}([a-z][a-z-]*)/gm)) found.push(`${group} ${name}`.trim())
  }
  expect(found.length).toBeGreaterThan(40)
  return found.filter((name) => !groups.includes(name) && !name.endsWith('help'))
}

describe('help', () => {
  test('the first page names the main commands, examples, exit codes and environment variables', async () => {
    const { code, stdout } = await run(['--help'])

    expect(code).toBe(0)
    for (const word of [
      'start',
      'cluster',
      'put',
      'get',
      'del',
      'txn',
      'member',
      'move-leader',
      'status',
      'simulate',
      'check',
      'Examples:',
      'Exit codes:',
      'SYNOD_',
    ]) {
      expect(stdout).toContain(word)
    }
  })

  test('a reader may close the pipe early', async () => {
    const program = synod(['--help'])
    program.child.stdout?.destroy()

    expect(await program.ended()).toMatchObject({ code: 0, stderr: '' })
  })

  test('every command has an example, and no page is wider than a terminal', async () => {
    for (const command of [...groups, ...(await allCommands())]) {
      const page = await helpOf(command)
      if (!groups.includes(command)) expect(page, command).toMatch(/Examples?:\n {2}.*synod/)
      expect(page.split('\n').filter((line) => line.length > 80)).toEqual([])
    }
  })

  test.each(['replicate', 'replicate status'])(
    'the page of %s names both interfaces of the library',
    async (command) => {
      const page = await helpOf(command)

      expect(page).toMatch(/synod\/libsql\s+or\s+replicate\(\)/)
    },
  )

  test('the page of get names the exit code for a key that does not exist', async () => {
    expect((await runCommandInProcess(['get', '--help'])).stdout).toContain('Exits with 4 if the key does not exist')
  })
})
