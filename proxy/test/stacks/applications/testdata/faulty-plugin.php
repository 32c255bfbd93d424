<?php
// A plugin that fails the first request for some posts with a 500: before the post is saved, or after that.
function fail_once(string $title, string $ending): void
{
    if (str_ends_with($title, $ending) && @mkdir("@DIR@/failed-$title")) {
        throw new RuntimeException("the plugin has failed for $title");
    }
}

add_filter('rest_pre_insert_post', function ($post) {
    fail_once($post->post_title, '3');
    return $post;
});
add_action('rest_after_insert_post', fn ($post) => fail_once($post->post_title, '7'));
