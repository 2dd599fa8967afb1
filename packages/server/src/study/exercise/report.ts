import { realpathSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import type { Failure } from './exercise.ts'

/** The width to which the report is wrapped. */
const columns = 100
/** How many lines of an exception's stack trace are shown. */
const framesShown = 4

/**
 * What `synod exercise` prints about a failed check of the solution in `file`. The diagnosis comes last, where the
 * terminal leaves it in view.
 */
export function failureText(failure: Failure, file: string): string {
  const { situation, events, states, happened, advice, consequence, stack } = failure
  const eventLines = events.map(truncate)
  const adviceLines = advice === '' ? [] : ['', ...wrap(advice)]
  const diagnosis = [...wrap(happened), ...framesIn(file, stack), ...adviceLines]

  const sections: readonly (readonly [title: string, lines: readonly string[]])[] = [
    ['The situation', situation.flatMap(bullet)],
    ['The last events', eventLines],
    ['The nodes', states],
    ['What went wrong', diagnosis],
    ['What it leads to', consequence.flatMap(bullet)],
  ]
  return sections
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => [title, ...lines.map((line) => `  ${line}`.trimEnd())].join('\n'))
    .join('\n\n')
}

/** The lines of a stack trace that are in the student's file, with the file's URL shortened to the name as typed. */
function framesIn(file: string, stack = ''): string[] {
  const { href } = pathToFileURL(realpathSync(file))
  const frames = stack.split('\n').filter((line) => line.includes(href))
  // The replacement is a function, so that a `$` in the file's name has no special meaning.
  return frames.slice(0, framesShown).map((line) => `  ${line.trim().replace(href, () => file)}`)
}

/** Limits an event to about two lines of the terminal. */
function truncate(line: string): string {
  const lengthMax = 2 * columns
  return line.length > lengthMax ? `${line.slice(0, lengthMax)}…` : line
}

function bullet(text: string): string[] {
  return wrap(text).map((line, i) => `${i === 0 ? '-' : ' '} ${line}`)
}

/** Breaks a text at spaces, into lines that leave four columns for the indentation and a bullet. */
function wrap(text: string): string[] {
  // A line is one visible character, and as many more as fit before a space. A word that is too long gets its own line.
  const line = new RegExp(String.raw`\S.{0,${columns - 5}}(?=\s|$)|\S+`, 'g')
  return text.match(line) ?? []
}
