import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { workstation } from './steps.ts'

// Goal: the links and commands in docs/learn/consensus.md work. Each idea on that page has a heading and three lines:
//
//     - Watch: `synod play LESSON` ([title](path/LESSON.json))
//     - Run: `COMMAND` VERB …
//     - Code: [`function`](path/file.ts)
//
// The verb says what to expect of the command. One that "finds" something must end with a violation. Any other must
// succeed, and one that "reaches" something must also list Figure 8 of the Raft paper among the coverage goals it met.

const folder = join(import.meta.dirname, '../../docs/learn')
const page = readFileSync(join(folder, 'consensus.md'), 'utf8')
const ideas = page.split(/^### /m).slice(1)
/** The command and the verb of each "Run" line. */
const commands = [...page.matchAll(/^- Run: `(.+?)` (\w+)/gm)]

test('each idea has a lesson, a command and code', () => {
  expect(ideas).not.toEqual([])
  expect(commands).toHaveLength(ideas.length)
  for (const idea of ideas) expect(idea).toMatch(/^- Watch: `synod play .+\n- Run: .+\n- Code: \[`/m)
})

/** Whether the source has a top-level declaration or a method of this name. */
function declares(source: string, name: string): boolean {
  const topLevel = new RegExp(`^(export )?(function|const|class) ${name}\\b`, 'm')
  const method = new RegExp(`^  (private )?${name}\\(.*\\{$`, 'm')
  return topLevel.test(source) || method.test(source)
}

test('each function is declared in the file that it links to', () => {
  // Matches: [`NAME`](FILE.ts)
  const links = [...page.matchAll(/\[`(\w+)`\]\((.+?\.ts)\)/g)]

  const missing = links.filter(([, name = '', file = '']) => !declares(readFileSync(join(folder, file), 'utf8'), name))

  expect(missing.map(([link]) => link)).toEqual([])
})

test('each command that opens a lesson is followed by a link to it, under its title in the playground', () => {
  // Matches: `synod play NAME` ([TITLE](FOLDER/NAME.json))
  const lessons = [...page.matchAll(/`synod play ([\w-]+)` \(\[(.+?)\]\(([^)]+\/\1\.json)\)\)/g)]
  const playCommands = [...page.matchAll(/`synod play /g)]
  expect(lessons).toHaveLength(playCommands.length)

  for (const [, , title, file = ''] of lessons)
    expect(JSON.parse(readFileSync(join(folder, file), 'utf8'))).toHaveProperty('listing.title', title)
})

/** Makes a command that repeats random runs do fewer of them. Other tests run those simulations at length. */
function shortened(command: string): string {
  const runsDefaultSeeds = /^synod simulate [\w-]+$/.test(command)
  return runsDefaultSeeds ? `${command} --seed 2` : command.replace(/--runs \d+/, '--runs 100')
}

for (const [, command = '', verb] of commands) {
  test(`${command} works`, async () => {
    // `Machines` imitates the hosts that the manual speaks of. `workstation` is the reader's own.
    using machines = await Machines.create()
    const run = machines.start(workstation, shortened(command))

    const code = await run.exited

    // A crash also exits with 1, so recognize a violation by the hint on how to replay it.
    const violation = { code: 1, output: expect.stringMatching(/--artefact/) }
    const success = { code: 0, output: expect.stringMatching(/\S/) }
    expect({ code, output: run.output() }).toEqual(verb === 'finds' ? violation : success)
    if (verb === 'reaches') expect(run.output()).toMatch(/^Reached:\n( {2}.*\n)* {2}.*Figure 8/m)
  })
}
