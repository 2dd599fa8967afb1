// Keeps the page right while a browser translates it.
//
// A translator replaces text nodes with elements of its own, and may reorder or copy the inline elements of a sentence.
// Preact knows nothing of that: it goes on updating the nodes that it created, although they have left the page.
//
// So we note each element whose children the translator has changed. Its translation stays for as long as Preact's
// content for it is the same. When that content changes, Preact's nodes are put back, and the translator sees them as
// new text. No component needs to take part.

import { options, type VNode } from 'preact'

/**
 * A virtual node after rendering. Preact has no public way to list the DOM nodes that it has created, so this uses two
 * private fields. Their short names are fixed in Preact's `mangle.json`, because its add-ons depend on them.
 */
interface Rendered {
  /** A tag name, a component, or null for text. */
  readonly type: unknown
  /** For text: the text itself. */
  readonly props: unknown
  /** The DOM node. */
  readonly __e: Node
  /** The children. An empty one is null. */
  readonly __k: readonly (Rendered | null)[] | null
}

/** The DOM nodes and the texts below an element, in the order of the document. */
type Content = readonly (Node | string)[]

/** The latest virtual node of each element. */
const renderedByElement = new WeakMap<Node, Rendered>()
/** The elements that the translator has changed, each with the content that was translated. */
const translated = new Map<Node, Content>()

/** Call this once, before the first render into `root`. */
export function tolerateTranslation(root: Element): void {
  const observer = new MutationObserver((mutations) => {
    for (const { target } of mutations) noteIfTranslated(target instanceof Text ? target.parentNode : target)
  })
  observer.observe(root, { subtree: true, childList: true, characterData: true })

  let isRepairScheduled = false
  const earlierHook = options.diffed?.bind(options)
  options.diffed = (vnode: VNode) => {
    earlierHook?.(vnode)
    const rendered = vnode as unknown as Rendered
    if (typeof rendered.type === 'string') renderedByElement.set(domOf(rendered), rendered)

    // The microtask runs after the whole render, and before the browser paints it.
    if (translated.size === 0 || isRepairScheduled) return
    isRepairScheduled = true
    queueMicrotask(() => {
      isRepairScheduled = false
      discardOutdatedTranslations()
    })
  }
}

function noteIfTranslated(element: Node | null): void {
  if (element === null || !element.isConnected || translated.has(element)) return

  // The observer also reports Preact's own changes, and those within the translator's elements.
  const rendered = renderedByElement.get(element)
  if (rendered === undefined || isAsRendered(rendered)) return

  translated.set(element, contentOf(rendered))

  // Preact may insert a child before a node that the translator has removed, which would throw. Any place will do,
  // because the content has then changed, and `restore` puts it in order.
  element.insertBefore = <Child extends Node>(child: Child, next: Node | null): Child => {
    Node.prototype.insertBefore.call(element, child, next?.parentNode === element ? next : null)
    return child
  }
}

function discardOutdatedTranslations(): void {
  for (const [element, content] of translated) {
    const rendered = renderedByElement.get(element)
    if (rendered === undefined || !element.isConnected) translated.delete(element)
    else if (!isSameList(content, contentOf(rendered))) restore(rendered)
  }
}

/** Puts Preact's nodes and texts back into an element and its descendants. A sentence is translated as a whole. */
function restore(rendered: Rendered): void {
  const element = domOf(rendered)
  const children = childrenOf(rendered)
  const nodes = children.map(domOf)
  translated.delete(element)

  for (const node of Array.from(element.childNodes)) if (!nodes.includes(node)) node.remove()

  // Move only the nodes that are out of place, because a control that is moved loses the focus.
  for (const [i, node] of nodes.entries()) {
    const nodeInPlace = element.childNodes[i] ?? null
    if (nodeInPlace !== node) element.insertBefore(node, nodeInPlace)
  }

  for (const child of children) {
    if (child.type === null) domOf(child).nodeValue = String(child.props)
    else restore(child)
  }
}

/** Whether the element's children are the nodes that Preact has created, with their texts. */
function isAsRendered(rendered: Rendered): boolean {
  const children = childrenOf(rendered)
  const nodes = children.map(domOf)
  const hasOtherText = children.some((child) => child.type === null && domOf(child).nodeValue !== String(child.props))
  return !hasOtherText && isSameList(nodes, Array.from(domOf(rendered).childNodes))
}

/** The elements and texts directly below a virtual node. A component is replaced by what it has rendered. */
function childrenOf({ __k: children }: Rendered): readonly Rendered[] {
  return (children ?? []).flatMap((child) => {
    if (child === null) return []
    return typeof child.type === 'function' ? childrenOf(child) : [child]
  })
}

function domOf({ __e: node }: Rendered): Node {
  return node
}

function contentOf(rendered: Rendered): Content {
  const content: (Node | string)[] = []
  for (const child of childrenOf(rendered)) {
    const inner = child.type === null ? [String(child.props)] : contentOf(child)
    content.push(domOf(child), ...inner)
  }
  return content
}

function isSameList(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i])
}
