import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { bundledCommand } from '../../scripts/build/fresh-bundle.ts'
import { Subprocess } from '../../scripts/subprocess.ts'

// @module-tag slow
// Its quicker twin is model-checker.system.test.ts.

// Goal: the links and commands in docs/learn/consensus.md and README.zh-CN.md work. Each idea on those pages has a
// heading and three lines, with labels in the page's language:
//
//     - Watch: `synod play LESSON` ([title](path/LESSON.json))
//     - Run: `COMMAND` VERB …
//     - Code: [`function`](path/file.ts)
//
// The verb says what to expect of the command. One that "finds" something must end with a violation. Any other must
// succeed, and one that "reaches" something must also list Figure 8 of the Raft paper among the coverage goals it met.

const repository = join(import.meta.dirname, '../..')
const read = (...path: string[]): string => readFileSync(join(repository, ...path), 'utf8')

const pages = [
  {
    path: 'docs/learn/consensus.md',
    /** Matches the heading of each idea. */
    heading: /^### /m,
    labels: { watch: '- Watch: ', run: '- Run: ', code: '- Code: ' },
    finds: 'finds',
  },
  {
    path: 'README.zh-CN.md',
    // The introduction to blockchains and the glossary are not ideas.
    heading: /^###? (?!区块链|术语表)/m,
    labels: { watch: '- 课程：', run: '- 运行：', code: '- 代码：' },
    finds: '会找到反例',
  },
]

interface Command {
  readonly command: string
  readonly outcome: 'a violation' | 'Figure 8' | 'success'
}

/** The command of each "Run" line, without `npx`. */
function commandsOf({ path, labels, finds }: (typeof pages)[number]): Command[] {
  const lines = read(path).matchAll(new RegExp(`^${labels.run}\`(?:npx )?(.+?)\` (.+)`, 'gm'))
  return Array.from(lines, ([, command = '', description = '']) => {
    if (description.startsWith(finds)) return { command, outcome: 'a violation' }
    return { command, outcome: description.startsWith('reaches') ? 'Figure 8' : 'success' }
  })
}

/** Whether the source has a top-level declaration or a method of this name. */
function declares(source: string, name: string): boolean {
  const topLevel = new RegExp(`^(export )?(function|const|class) ${name}\\b`, 'm')
  const method = new RegExp(`^  (private )?${name}\\(.*\\{$`, 'm')
  return topLevel.test(source) || method.test(source)
}

describe.each(pages)('$path', (page) => {
  const text = read(page.path)
  const folder = dirname(page.path)

  test('each idea has a lesson, a command and code', () => {
    const ideas = text.split(page.heading).slice(1)
    const { watch, run, code } = page.labels
    const threeLines = new RegExp(`^${watch}\`(npx )?synod play .+\\n${run}.+\\n${code}\\[\``, 'm')

    expect(ideas).not.toEqual([])
    expect(commandsOf(page)).toHaveLength(ideas.length)
    for (const idea of ideas) expect(idea).toMatch(threeLines)
  })

  test('each function is declared in the file that it links to', () => {
    // Matches: [`NAME`](FILE.ts)
    const links = [...text.matchAll(/\[`(\w+)`\]\((.+?\.ts)\)/g)]

    const missing = links.filter(([, name = '', file = '']) => !declares(read(folder, file), name))

    expect(missing.map(([link]) => link)).toEqual([])
  })

  test('each command that opens a lesson is followed by a link to it, under its title in the playground', () => {
    // Matches: synod play NAME` ([TITLE](FOLDER/NAME.json)), with English or Chinese parentheses around the link.
    const lessons = [...text.matchAll(/synod play ([\w-]+)`(?: \(|（)\[(.+?)\]\(([^)]+\/\1\.json)\)[)）]/g)]
    const playCommands = [...text.matchAll(/synod play /g)]
    expect(lessons).toHaveLength(playCommands.length)

    for (const [, , title, file = ''] of lessons)
      expect(JSON.parse(read(folder, file))).toHaveProperty('listing.title', title)
  })
})

test('the Chinese page begins with the same commands and Node.js versions as the README', () => {
  const beginningOf = (path: string): object => {
    const [, introduction = '', block = ''] = /(Node\.js .+)\n\n(?:<!--.*\n\n)?```sh\n([^]*?)```/.exec(read(path)) ?? []
    return { versions: introduction.match(/\d+(\.\d+)?/g), commands: block.replaceAll(/ *#.*/g, '') }
  }

  expect(beginningOf('README.md')).toHaveProperty('commands', expect.stringContaining('npm start'))
  expect(beginningOf('README.zh-CN.md')).toEqual(beginningOf('README.md'))
})

/** Makes a command that repeats random runs do fewer of them. Other tests run those simulations at length. */
function shortened(command: string): string {
  // The pages also run Raft with these flags, so one run serves both commands.
  const runsDefaultSeeds = /^synod simulate [\w-]+$/.test(command)
  if (runsDefaultSeeds) return `${command} --seed 2 --quiet`

  if (command.startsWith('synod chain attack double-spend')) return `${command} --races 1000`
  if (command.startsWith('synod chain attack growth')) return `${command} --blocks 1000`
  return command.replace(/--runs \d+/, '--runs 100')
}

// Commands that are equal once they are shortened, and have the same outcome, run only once.
const commandsByTitle = new Map(
  pages
    .flatMap(commandsOf)
    .map(({ command, outcome }) => ({ command: shortened(command), outcome }))
    .map((each) => [`${each.command} ends with ${each.outcome}`, each]),
)

for (const [title, { command, outcome }] of commandsByTitle) {
  test(title, async () => {
    const [program, ...args] = command.split(' ')
    expect(program).toBe('synod')
    // A violation is saved in the working directory.
    using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-manual-'))
    const run = new Subprocess(process.execPath, [bundledCommand, ...args], { cwd: folder.path })

    const { code } = await run.ended()
    const { output } = run

    // A crash also exits with 1, so recognize a violation by the hint on how to replay it.
    const violation = { code: 1, output: expect.stringMatching(/--artefact/) }
    const success = { code: 0, output: expect.stringMatching(/\S/) }
    expect({ code, output }).toEqual(outcome === 'a violation' ? violation : success)
    if (outcome === 'Figure 8') expect(output).toMatch(/^Reached:\n( {2}.*\n)* {2}.*Figure 8/m)
  })
}
