import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Compilation } from './compilation.ts'
import { refusedInputs, type Break } from './inputs.ts'

// Goal: the check finds each change of our types that stops a program written for a release from compiling, because its
// arguments or objects are no longer accepted. It reports no other change. Method: compare two versions of a package
// that has one entry point for each case below.
//
// One source describes both versions. `«old→new»` is `old` in the release and `new` today, and either may be empty. For
// example, `{ a: 1«→; b: 1» }` was released as `{ a: 1 }`, and is `{ a: 1; b: 1 }` today.

/**
 * The changes that must be reported. `found` begins with the path to the change, in which `f(a)` is a parameter, `()` a
 * result, `[]` an element or type argument, and `<0>` the first type parameter. So `f(make)()[].b` means: take the
 * parameter `make` of `f`, then its result, then the type argument of that, and then the field `b`.
 */
const breaking: readonly (readonly [title: string, source: string, found: string])[] = [
  ['a new required field', 'export interface State { a: 1«→; b: 1» }', 'State.b is now required'],
  ['a field that was optional', 'export interface State { a«?→»: 1 }', 'State.a is now required'],
  ['a new method to implement', 'export interface Disk<T> { a(): T«→; b(): T» }', 'Disk.b is now required'],
  ['a new abstract method', 'export abstract class Base { «→abstract b(): void» }', 'Base.b is now required'],
  [
    'a field of an unexported type, deep in an argument',
    'interface Inner { a: 1«→; b: 1» }\nexport declare function f(options: { list?: readonly Inner[] }): void',
    'Inner.b is now required',
  ],
  [
    "a field of a callback's result",
    'export declare function f(make: () => Promise<{ a: 1«→; b: 1» }>): void',
    'f(make)()[].b is now required',
  ],
  [
    'a field of one alternative',
    "export type Fault = { type: 'x'; a: 1 } | { type: 'y'; a: 1«→; b: 1» }",
    'Fault.b is now required',
  ],
  [
    "a field of a record's values",
    'export declare function f(all: Record<string, { a: 1«→; b: 1» }>): void',
    'f(all)[].b is now required',
  ],
  [
    'a field of a type argument',
    'export interface Box<T> { put(one: T): void }\nexport declare const box: Box<{ a: 1«→; b: 1» }>',
    'Box[].b is now required',
  ],
  [
    'a field of a state that is assigned',
    'interface State { a: 1«→; b: 1» }\nexport declare class Node { state: State }',
    'State.b is now required',
  ],
  ['a new required parameter', 'export declare function f(a: 1«→, b: 1»): void', 'f(b) is now required'],
  ['a parameter that was optional', 'export declare class A { constructor(a«?→»: 1) }', 'A(a) is now required'],
  ['a parameter that is gone', 'export declare function f(a: 1«, b: 1→»): void', 'f(b) is gone'],
  ['a narrower parameter', 'export declare function f(a: «string→"x"»): void', 'f(a) no longer accepts string'],
  ["a method's narrower parameter", 'export declare class A { m(a: 1« | 2→»): void }', 'A.m(a) no longer accepts 2'],
  ['a narrower field', 'export interface Options { a: 1« | null→» }', 'Options.a no longer accepts null'],
  [
    'an array that must be mutable',
    'export declare function f(a: «readonly →»string[]): void',
    'f(a) no longer accepts readonly string[]',
  ],
  [
    'a narrower constraint',
    'export declare function f<T extends string« | number→»>(a: T): void',
    'f<0> no longer accepts number',
  ],
  [
    'an overload that is gone',
    'export declare function f(a: 1, b: 1): void\n«export declare function f(a: 1): void→»',
    'f(b) is now required',
  ],
  [
    'a parameter of an object that a callback receives',
    'export declare function f(use: (env: { send(a: 1«→, b: 1»): void }) => void): void',
    'f(use)(env).send(b) is now required',
  ],
]

/** The changes that must not be reported. */
const harmless: readonly (readonly [title: string, source: string])[] = [
  ['a new optional field', 'export interface State { a: 1«→; b?: 1» }'],
  ['a new optional parameter', 'export declare function f(a: 1«→, b?: 1»): void'],
  ['a wider parameter', 'export declare function f(a: «string[]→readonly string[] | URL»): void'],
  ['a new overload', '«→export declare function f(a: 2, b: 2): void»\nexport declare function f(a: 1): void'],
  ['a new field of an unnamed result', 'export declare function f(): { a: 1«→; b: 1» }'],
  ["a callback's new argument", 'export declare function f(use: (a: 1«→, b: 1») => void): void'],
  [
    'a new member of a class',
    'export declare class A { private a: 1«→; b(): void» }\nexport declare function f(a: A): void',
  ],
  ['a new name for a type', 'interface «A→B»<T> { a: T }\nexport declare function f<T>(a: «A→B»<T>): void'],
]

describe('the check of released inputs', () => {
  let folder: string
  let breaks: Break[]
  const sources = [...breaking, ...harmless].map(([, source]) => source)

  /** Writes one version of the package, and returns its root. The source at index 3 is the entry point `synod/3`. */
  function writeVersion(name: 'released' | 'current'): string {
    const choice = name === 'released' ? '$1' : '$2'
    const root = join(folder, name)
    const own = join(root, 'packages/synod')
    mkdirSync(own, { recursive: true })

    const exports = { './*': { '@synod/source': './*.ts' } }
    writeFileSync(join(own, 'package.json'), JSON.stringify({ type: 'module', exports }))
    for (const [at, source] of sources.entries())
      writeFileSync(join(own, `${at}.ts`), source.replaceAll(/«(.*?)→(.*?)»/g, choice))
    return root
  }

  /** What the check reports for this source. A report's `via` begins with the name of the entry point. */
  function foundIn(source: string): string[] {
    const own = breaks.filter(({ via }) => via.startsWith(`synod/${sources.indexOf(source)}:`))
    return [...new Set(own.map(({ place, problem }) => `${place} ${problem}`))]
  }

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-inputs-'))
    const released = writeVersion('released')
    const current = writeVersion('current')

    using compilation = new Compilation([released, current])
    breaks = refusedInputs(compilation, released, current)
  }, 120_000)

  afterAll(() => rmSync(folder, { recursive: true }))

  test.each(breaking)('finds %s', (_, source, found) => {
    expect(foundIn(source)).toEqual([found])
  })

  test.each(harmless)('accepts %s', (_, source) => {
    expect(foundIn(source)).toEqual([])
  })
})
