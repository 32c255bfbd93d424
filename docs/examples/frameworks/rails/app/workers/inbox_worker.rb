module InboxWorker
  class NotAcknowledged < StandardError; end

  #: (String, untyped, untyped) -> Symbol?
  def work_with_params(body, _delivery_info, metadata)
    verdict = :ack # for a duplicate
    ProcessedMessage.once(metadata[:message_id], self.class.queue_name) do
      verdict = work(body)
      raise NotAcknowledged unless verdict == :ack # rolls back, so that the message can run again
    end
    verdict
  rescue NotAcknowledged
    verdict
  rescue ProcessedMessage::Busy
    :requeue
  end
end
