/** One thing that the test of a page does. README.md beside this file describes the directives. */
export interface Step {
  /** The line of the page, for messages. */
  readonly line: number
  /**
   * `run`: a shell script. `file`: the content of the file `path`. `output`: what the previous step printed.
   * `after`: all steps of the page `path`. `block`: the script of the page `path` that contains `text`.
   */
  readonly type: 'run' | 'file' | 'output' | 'after' | 'block'
  readonly text: string
  readonly path: string
  readonly hosts: readonly string[]
  readonly expectation: 'succeeds' | 'fails' | 'eventually' | 'background'
  /** Whether each comment in the script is a text that the script must print. */
  readonly printsComments?: boolean
}

/** The machine of a step that names none: the reader's own. */
export const workstation = 'workstation'

const directiveOrBlock =
  /^ *<!-- test: (?<directive>[^]*?) *-->|^(?<indent> *)```(?<language>\w*)[^\n]*\n(?<code>[^]*?)^ *```/gm
/** Blocks in these languages are shown, not run. */
const proseLanguages = new Set(['', 'text'])

/** Reads the steps of a page. Throws for a directive that is not understood, and for code that nothing would run. */
export function stepsOf(page: string, markdown: string): Step[] {
  const steps: Step[] = []
  // A directive that applies to the next code block.
  let pending: Partial<Step> | 'skip' | undefined
  for (const match of markdown.matchAll(directiveOrBlock)) {
    const line = markdown.slice(0, match.index).split('\n').length
    const errorHere = (why: string): Error => new Error(`${page}:${line}: ${why}`)
    const { directive, indent = '', language = '', code = '' } = match.groups ?? {}
    const step: Step = { line, type: 'run', text: '', path: '', hosts: [workstation], expectation: 'succeeds' }

    if (directive !== undefined) {
      if (pending !== undefined) throw errorHere('the previous directive has no code block')
      const parsed = parseDirective(directive, errorHere)
      if (parsed !== 'skip' && (parsed.text !== undefined || parsed.type === 'after'))
        steps.push({ ...step, ...parsed })
      else pending = parsed
      continue
    }

    const settings = pending
    pending = undefined
    if (settings === 'skip' || (settings === undefined && proseLanguages.has(language))) continue
    if (language !== 'sh' && settings?.type === undefined)
      throw errorHere(`nothing runs this ${language} block: add <!-- test: file NAME --> or <!-- test: skip REASON -->`)
    steps.push({ ...step, ...settings, text: code.replaceAll(new RegExp(`^${indent}`, 'gm'), '') })
  }

  if (pending !== undefined) throw new Error(`${page}: the last directive has no code block`)
  return steps
}

/** Parses `skip REASON`, or comma-separated options that may end with `run SCRIPT`. */
function parseDirective(directive: string, errorHere: (why: string) => Error): Partial<Step> | 'skip' {
  if (/^skip \S/.test(directive)) return 'skip'

  const [, options = '', hiddenScript] = /^(.*?)(?:(?:^|, )run ([^]+))?$/s.exec(directive) ?? []
  const step: Partial<Step> = hiddenScript === undefined ? {} : { text: hiddenScript }

  for (const option of options === '' ? [] : options.split(', ')) {
    const [word, ...rest] = option.split(' ')
    if (word === 'on' && rest.length > 0) Object.assign(step, { hosts: rest })
    else if ((word === 'file' || word === 'after') && rest.length === 1)
      Object.assign(step, { type: word, path: rest.join('') })
    else if (word === 'block' && rest.length > 1)
      Object.assign(step, { type: word, path: rest[0] ?? '', text: rest.slice(1).join(' ') })
    else if (option === 'output') Object.assign(step, { type: option })
    else if (option === 'prints') Object.assign(step, { printsComments: true })
    else if (option === 'fails' || option === 'eventually' || option === 'background')
      Object.assign(step, { expectation: option })
    else throw errorHere(`unknown directive "${option}": see verify/manual/README.md`)
  }
  return step
}

/** Returns the first comment at the end of a script's line that is not a whole line of `output`. */
export function missingComment(script: string, output: string): string | undefined {
  const comments = Array.from(script.matchAll(/ # (.+)$/gm), ([, comment = '']) => comment)
  if (comments.length === 0) throw new Error(`a block with the directive "prints" has no comment:\n${script}`)

  const printed = new Set(output.split('\n'))
  return comments.find((comment) => !printed.has(comment))
}

/** Returns the first line of `expected` that `output` lacks. Numbers, hexadecimal ids and `…` match anything like them. */
export function missingLine(expected: string, output: string): string | undefined {
  return expected.split('\n').find((line) => {
    const pattern = RegExp.escape(
      line
        .trim()
        .replaceAll(/\b[\da-f]{8,}\b|\d+(\.\d+)*/g, '…')
        .replaceAll(/\s+/g, ' '),
    )
    return !new RegExp(pattern.replaceAll('…', '.*')).test(output.replaceAll(/[^\S\n]+/g, ' '))
  })
}
