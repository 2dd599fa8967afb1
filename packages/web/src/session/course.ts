// The playground's course: its chapters, and the lessons in them. Each lesson is a JSON file in `scenarios/`.

import type { Lesson, Listing } from './lesson.ts'

/** The chapters in order. Each builds only on earlier ones. */
export const chapters = {
  problem: { title: 'The problem', about: 'What consensus must guarantee, and why it relies on majorities.' },
  paxos: { title: 'Paxos and Multi-Paxos', about: 'Agree on one value, then on a whole log.' },
  'around-flp': {
    title: 'FLP and ways around it',
    about: 'Why no protocol can always decide. Mask the faults, detect them, or toss a coin.',
  },
  raft: { title: 'Raft', about: 'One leader keeps the logs of all members identical.' },
  'raft-and-paxos': { title: 'Raft beside Paxos', about: 'Two answers to the same failure.' },
  synchronous: { title: 'Synchronous agreement', about: 'If messages arrive on time, even traitors can be outvoted.' },
  pbft: { title: 'PBFT', about: 'A replicated log that survives members that lie.' },
  blockchains: { title: 'Blockchains', about: 'Consensus among strangers, by work or by stake.' },
} as const

// Vite replaces each `import.meta.glob` with an object that has an entry for every matching file. The front page needs
// only each lesson's `listing` (its title, summary and place in the course), so those are bundled. The full text of a
// lesson is loaded when the student opens it.
const listingsByPath = import.meta.glob<Listing>('../../scenarios/*.json', { eager: true, import: 'listing' })
const loadersByPath = import.meta.glob<string>('../../scenarios/*.json', { query: '?raw', import: 'default' })

/** `name` is the lesson's file name without the extension. */
export type Listed = Listing & { readonly name: string }

const chapterOrder = Object.keys(chapters)

function compareByPlaceInCourse(a: Listing, b: Listing): number {
  const byChapter = chapterOrder.indexOf(a.chapter) - chapterOrder.indexOf(b.chapter)
  return byChapter || a.position - b.position
}

function fileNameWithoutExtension(path: string): string {
  return path.replace(/^.*\/(.*)\.json$/, '$1')
}

/** All lessons in the order of the course. */
export const lessons: readonly Listed[] = Object.entries(listingsByPath)
  .map(([path, listing]) => Object.assign({ name: fileNameWithoutExtension(path) }, listing))
  .toSorted(compareByPlaceInCourse)

export function lessonAfter(name: string): Listed | undefined {
  return lessons[lessons.findIndex((lesson) => lesson.name === name) + 1]
}

/** Throws if there is no such lesson. */
export async function readLesson(name: string): Promise<Lesson> {
  const load = loadersByPath[`../../scenarios/${name}.json`]
  if (load === undefined) throw new Error(`There is no lesson named “${name}”. Choose one below.`)
  return JSON.parse(await load()) as Lesson
}
