import { expect, test } from 'vitest'
import { overlay } from './overlay.ts'

class Base {
  total = 0
  add(amount: number, times = 1): void {
    this.total += amount * times
  }
}

class Counter extends Base {
  readonly #unit = 'kg'
  get text(): string {
    return `${this.total} ${this.#unit}`
  }
}

test('an overlay forwards inherited methods with all arguments, fields and getters', () => {
  const counter = new Counter()
  const view = overlay(counter, { name: 'view' })

  view.total = 1
  view.add(2, 3)

  expect(counter.total).toBe(7)
  expect(view.total).toBe(7)
  expect(view.text).toBe('7 kg')
  expect(view.name).toBe('view')
})

test('an overlay replaces a method without changing its target', () => {
  const counter = new Counter()
  const view = overlay(counter, { add: (amount: number) => counter.add(amount, 10) })

  view.add(1)
  counter.add(1)

  expect(counter.total).toBe(11)
})
