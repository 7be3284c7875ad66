import assert from 'node:assert/strict';
import { test } from 'node:test';
import { edgeNode, EMPTY_TREE, grow, treeRoot } from './growing-tree.ts';
import { leafHash } from './tree-hash.ts';

test('each frontier subtree is found by its position, and no other is', () => {
  for (let size = 0; size <= 40; size += 1) {
    const leaves = Array.from({ length: size }, (_, index) => leafHash(String(index)));
    const { tree } = grow(EMPTY_TREE, leaves);
    const found = [0, 1, 2, 3, 4, 5].flatMap((level) =>
      leaves.flatMap((_, position) => {
        const hash = edgeNode(tree, level, position);
        return hash === undefined
          ? []
          : [{ hash, of: leaves.slice(position * 2 ** level, (position + 1) * 2 ** level) }];
      }),
    );
    assert.equal(found.length, tree.frontier.length);
    for (const { hash, of } of found) assert.deepEqual(hash, treeRoot(grow(EMPTY_TREE, of).tree));
  }
});
